#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# pip and npm install the clients from a checkout, its git URL, an installed
# folder and an archive. Each brings the functions for an empty Redis.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
root=$(cd "$here/../.." && pwd)
. "$root/tests/pins/env"
build=$(dirname "$STINT")

redis_up
redis_wait
for component in python node; do
    cmake --install "$build" --prefix "$tmp/prefix" --component $component \
        >>"$tmp/install.log" 2>&1 || fail "cmake --install"
done
# A checkout: a repository with the files that there are now.
mkdir "$tmp/checkout"
tar c -C "$root" --exclude=__pycache__ --exclude=library.lua --exclude=lua.cjs \
    --exclude='*.egg-info' client lua testing package.json pyproject.toml \
    -T "$root/docs/manual.txt" | tar x -C "$tmp/checkout"
G() {
    git -C "$tmp/checkout" -c user.name=test -c user.email=test@localhost "$@" \
        >>"$tmp/git.log" 2>&1 || fail "git $1"
}
G init
G add .
G commit -m all
unset STINT_LIBRARY

# queues WHAT COMMAND...: on an empty Redis; the command prints an id
queues() {
    local what=$1 id
    shift
    R FLUSHALL >/dev/null
    R FUNCTION FLUSH >/dev/null
    id=$("$@" 2>"$tmp/queue.log") || fail "$what: $(cat "$tmp/queue.log")"
    has_status QUEUED "$id" || fail "$what: no task '$id'"
    ok "$what queues a task"
}

# ---- Python -------------------------------------------------------------------

python=$PYTHON
P() {
    "$python" -m pip --disable-pip-version-check --no-cache-dir --quiet "$@" \
        >>"$tmp/pip.log" 2>&1
}
# by_pip WHAT SOURCE
by_pip() {
    rm -rf "$tmp/python"
    P install --no-index --no-build-isolation --no-deps \
        --target "$tmp/python" "$2" || fail "pip install $2"
    queues "Python from $1" env PYTHONPATH="$tmp/python" "$python" -c \
        'import stint; print(stint.Client().queue_task("f"))'
}
if "$python" -c 'import redis, setuptools, wheel, pip' \
    2>/dev/null; then
    by_pip "a checkout" "$tmp/checkout/client/python"
    by_pip "git" "git+file://$tmp/checkout"
    equal "nothing is left in the checkout" "" \
        "$(git -C "$tmp/checkout" status --short --ignored)"
    # Whoever installs it need not own the installed folder.
    chmod -R a-w "$tmp/prefix/share/stint/python"
    by_pip "an installed folder" "$tmp/prefix/share/stint/python"
    chmod -R u+w "$tmp/prefix/share/stint/python"
    P wheel --no-build-isolation --no-deps -w "$tmp/archives" \
        "$tmp/checkout" || fail "pip wheel"
    by_pip "a wheel" "$(echo "$tmp"/archives/stint_queue-*.whl)"
    PYTHONPATH=$tmp/checkout/client/python "$python" -B -c \
        "import stint_build; stint_build.build_sdist('$tmp/archives')" \
        >>"$tmp/pip.log" 2>&1 || fail "an archive of the sources"
    by_pip "an archive of the sources" \
        "$(echo "$tmp"/archives/stint?queue-*.tar.gz)"
else
    echo "skipped: Python lacks pip, setuptools, wheel or redis-py"
fi

# ---- Node.js ------------------------------------------------------------------

mkdir "$tmp/app"
cd "$tmp/app" || fail "no directory"
export NODE_PATH=$NODE_MODULES
export npm_config_cache=$tmp/npm npm_config_update_notifier=false
echo '{"private": true}' >package.json
cat >new.mjs <<'END'
import {Client} from 'stint';
const client = new Client();
console.log(await client.queueTask('f'));
await client.close();
END
cat >old.cjs <<'END'
const {Client, Refused, StintError} = require('stint');
const client = new Client();
client.queueTask('', []).then(() => process.exit(1), async (err) => {
    if (!(err instanceof Refused) || !(err instanceof StintError))
        throw err;
    console.log(await client.queueTask('f'));
    await client.close();
});
END
N() {
    npm --prefer-offline --no-audit --no-fund "$@" 2>>"$tmp/npm.log"
}
# by_npm WHAT SOURCE
by_npm() {
    rm -rf node_modules package-lock.json
    G clean -fdxq
    N install --no-save "$2" >>"$tmp/npm.log" || fail "npm install $2"
    queues "import of $1" node new.mjs
    queues "require of $1" node old.cjs
}
if command -v npm >/dev/null && [ -d $NODE_MODULES/redis ]; then
    by_npm "a checkout" "$tmp/checkout/client/node"
    by_npm "git" "git+file://$tmp/checkout"
    by_npm "an installed folder" "$tmp/prefix/share/stint/node"
    N pack --pack-destination "$tmp" "$tmp/checkout/client/node" \
        >>"$tmp/npm.log" || fail "npm pack"
    by_npm "an archive" "$(echo "$tmp"/stint-*.tgz)"

    # All that can be imported can be required, and is the same.
    exits "require gives what import gives" 0 node --input-type=module -e '
        import {createRequire} from "node:module";
        import assert from "node:assert/strict";
        import * as now from "stint";
        const old = createRequire(process.cwd() + "/app")("stint");
        const names = (o) => Object.getOwnPropertyNames(o).sort();
        assert.deepEqual(names(old), names({...now}));
        assert.deepEqual(names(old.Client.prototype),
                         names(now.Client.prototype));
        assert.equal(old.Refused, now.Refused);'

    cat >tasks.cjs <<'END'
const {serve, task} = require('stint');
task('twice', (run, n) => 2 * n);
serve();
END
    echo '{"tasks": {"twice": {"child": ["node", "tasks.cjs"]}}}' \
        >"$tmp/worker.json"
    worker w
    id=$("$STINT" queue-task twice --args '[21]')
    exits "a task of a program that requires it" 0 \
        "$STINT" wait "$id" --timeout 120
    equal "its result" 42 "$(field result --output "$id")"
else
    echo "skipped: npm or node-redis is not there"
fi

# ---- TypeScript ---------------------------------------------------------------

cat >typed.ts <<'END'
import {Client, Refused, serve, task, type TaskStatus} from 'stint';
task('half', (run, n: number) => n / 2);
export async function first(client: Client): Promise<TaskStatus> {
    return client.taskStatus(await client.queueTask('half', [4]));
}
export const both: [typeof Refused, () => void] = [Refused, serve];
END
tsc=$("$here/../fetch" typescript)/node_modules/typescript/bin/tsc || exit
for type in commonjs module; do
    echo "{\"private\": true, \"type\": \"$type\"}" >package.json
    exits "TypeScript, $type" 0 "$tsc" --strict --module nodenext --noEmit typed.ts
done
passed
