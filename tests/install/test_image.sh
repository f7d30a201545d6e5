#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The Dockerfiles of `stint init`, in clones of projects, with the built packages. It
# builds no image: it copies what Docker would into a folder, runs the commands there
# but for those of apt, and starts the worker as the image's user.
#   test_image.sh [CASE...]     all cases by default; each branch of a Dockerfile has one
# shellcheck disable=SC2317 # the cases are called by their names
unshare -rm true || {
    echo "skipped: this needs namespaces"
    exit 77
}
. "$(dirname "$0")/lib.sh"
packages_find
node_tools=$("$root/tests/fetch" node-tools)/node_modules &&
    python_tools=$("$root/tests/fetch" python-tools) || exit $?
mkdir "$tmp/tools"
ln -s "$node_tools/.bin/yarn" "$tmp/tools"
printf '#!/bin/sh\nexec node "%s" "$@"\n' "$node_tools/pnpm/bin/pnpm.mjs" >"$tmp/tools/pnpm"
chmod +x "$tmp/tools/pnpm"
# pnpm and Yarn take the day of tests/pins/env as an age in minutes.
age=$((($(date +%s) - $(date +%s -d "${npm_config_before:-now}")) / 60))
registry=$(npm config get registry)
export PATH=$tmp/tools:$PATH npm_config_cache=$tmp/npm XDG_CACHE_HOME=$tmp/cache \
    XDG_DATA_HOME=$tmp/data XDG_STATE_HOME=$tmp/state pnpm_config_minimum_release_age=$age \
    YARN_ENABLE_TELEMETRY=0
dockerfile=deploy-stint/Dockerfile
if [ -n "${PIP_CONSTRAINT:-}" ]; then # The projects pin a Django of their own.
    grep -v '^django==' "$PIP_CONSTRAINT" >"$tmp/constraints"
    PIP_CONSTRAINT=$tmp/constraints
fi

# project_enter NAME PACKAGE: a project that has secrets of its own, and keeps them from git
# and Docker. It also keeps archives from Docker.
project_enter() {
    name=$1 image=$tmp/$1/image
    mkdir -p "$tmp/$1/origin/vendor-stint" "$image/.etc"
    cd "$tmp/$1/origin" || fail "no folder"
    cp "$2" vendor-stint
    printf '%s\n' '*.pem' .env node_modules .venv .yarn '.pnp.*' >.gitignore
    printf '%s\n' '*.pem' '**/*.whl' '**/*.tgz' >.dockerignore
}

# clone_enter OPTION...: follows the steps of init, but makes the passwords in a clone
clone_enter() {
    local steps
    exits "$name: init" 0 "$STINT" init compose "$@"
    steps=$(sed -n 's/^    //p' <<<"$out")
    quietly sh -ec "$(grep -E '^(npm|pnpm|yarn) ' <<<"$steps")"
    quietly git init
    quietly git add -A
    quietly git -c user.name=test -c user.email=test@localhost commit -m all
    quietly git clone . ../clone
    cd ../clone || fail "no clone"
    touch key.pem .env
    quietly sh -ec "$(grep -vE '^(npm|pnpm|yarn|docker) ' <<<"$steps")"
    equal "$name: git sees no secret" "" "$(git add -An)"
}

# image_build BIN [UID:GID]: BIN is the folder that gets the program. Compose passes ids.
# After that, "${in_container[@]}" runs a command as in the image.
image_build() {
    local command
    bin=$1 user=${2:-$(sed -n 's/^ARG STINT_USER=//p' $dockerfile)}
    quietly python3 "$root/tests/install/image_context.py" $dockerfile "$image"
    equal "$name: the image has no secret" "" \
        "$(find "$image" -name '*.pem' -o -name .env -o -name secrets -o -name .git)"
    echo root:x:0:0::/root:/bin/sh >"$image/.etc/passwd"
    echo root:x:0: >"$image/.etc/group"
    while read -r command; do
        quietly env -C "$image" "PATH=$bin:$PATH" "STINT_USER=$user" sh -c "$command"
    done < <(sed -z 's/\\\n//g' $dockerfile |
        sed -nE '/apt-get/d; s|/etc/|.etc/|g; s/^RUN (--mount=[^ ]* )?//p')
    # shellcheck disable=SC2016
    in_container=(env -C "$image" "PATH=$bin:$PATH" "HOME=$tmp" unshare -rm sh -c
        'mount --bind .etc/passwd /etc/passwd && mount --bind .etc/group /etc/group && exec "$@"' -
        unshare --map-user="${user%:*}" --map-group="${user#*:}")
}

# worker_check ID: the image's command runs that task
worker_check() {
    local command
    mapfile -t command < <(sed -n "s|/etc/stint/|$PWD/deploy-stint/|; s/^CMD //p" $dockerfile |
        tr -d '[]" ' | tr , '\n')
    exits "$name: the image's command" 0 "${in_container[@]}" stint "${command[@]}" --drain
    equal "$name: it has run a task" COMPLETED "$(field status "$1")"
}

user_check() {
    local id
    id=$("$STINT" queue-task whoami)
    worker_check "$id"
    equal "$name: the user has a name" stint "$(field result "$id" --output)"
}

# ---- Python --------------------------------------------------------------------------

python_build() {
    quietly python3 -m venv "$tmp/$name/venv"
    image_build "$tmp/$name/venv/bin" "$@"
}

# pyproject_write DEPENDENCY: setuptools has to find the packages by itself
pyproject_write() {
    printf '[project]\nname = "shop"\nversion = "1"\nrequires-python = ">=3.15"\ndependencies = [%s]\n' \
        "$1" >pyproject.toml
}

case_flat() {
    project_enter flat "$wheel"
    pyproject_write '"stint-queue", "six"'
    mkdir shop
    touch shop/__init__.py
    printf '%s\n' 'import os, pwd, six, stint' '@stint.task(name="whoami")' \
        'def whoami(): return pwd.getpwuid(os.getuid()).pw_name' >shop/tasks.py
    clone_enter --python shop.tasks
    python_build
    exits "flat: pip installs the user's clone, too" 0 "$bin/pip" install --no-deps --target ../own .
    equal "flat: with its package alone" "shop shop-1.dist-info" "$(env -C ../own ls | xargs)"
    user_check
}

django_check() {
    mkdir mysite shop
    touch {mysite,shop}/__init__.py
    printf '%s\n' 'import os' \
        'os.environ.setdefault("DJANGO_SETTINGS_MODULE", "mysite.settings")' >manage.py
    printf '%s\n' 'INSTALLED_APPS = ["django_tasks", "stint.django", "shop"]' \
        'TASKS = {"default": {"BACKEND": "stint.django.Backend"}}' >mysite/settings.py
    printf '%s\n' 'from django_tasks import task' '@task' 'def total(n): return n' >shop/tasks.py
    clone_enter --django
    python_build 1234:567
    exits "$name: a task is queued" 0 "${in_container[@]}" python -c \
        'import manage, django; django.setup(); from shop.tasks import total; print(total.enqueue(1).id)'
    worker_check "$out"
}

case_django() {
    project_enter django "$wheel"
    grep -E '^django(-tasks)?==' "$root/tests/pins/django-5.2.pip" >requirements.txt
    django_check
}

case_uv() {
    project_enter uv "$wheel"
    pyproject_write "$(sed -nE 's/^django(-tasks)?==.*/"&",/p' "$root/tests/pins/django-5.2.pip")"
    quietly "$python_tools/bin/uv" add --python python3 --no-sync \
        ${npm_config_before:+--exclude-newer "$npm_config_before"} ./vendor-stint/*.whl
    django_check
}

case_celery() {
    project_enter celery "$wheel"
    # The extra celery[redis] would ask for other versions than tests/pins/constraints has.
    { grep '^celery==' "$root/tests/pins/celery-5.7.pip" && echo packaging; } >requirements.txt
    printf '%s\n' 'import celery' \
        "app = celery.Celery(broker='$("$STINT" embedded start | sed s/^unix/socket/)')" \
        'app.conf.update(broker_transport="stint.celery:Transport", accept_content=["pickle"],' \
        '                task_serializer="pickle")' '@app.task' 'def total(n): return n' >shop.py
    clone_enter --celery shop:app
    python_build
    exits "celery: a task is queued" 0 "${in_container[@]}" python -c 'import shop; print(shop.total.delay(1))'
    worker_check "$out"
}

case_bare() {
    project_enter bare "$wheel"
    cp "$app/tasks.py" .
    clone_enter --python tasks
    python_build
    worker_check "$("$STINT" queue-task add --args '[1, 2]')"
}

# ---- Node.js -------------------------------------------------------------------------

# node_check NAME LOCK [MANAGER@VERSION]
node_check() {
    project_enter "$1" "$archive"
    echo "{\"private\": true${3:+, \"packageManager\": \"$3\"}}" >package.json
    printf '%s\n' 'import os from "node:os";' 'import {task} from "stint";' \
        'task("whoami", () => os.userInfo().username);' >tasks.mjs
    [ -z "$2" ] || touch "$2"
    clone_enter --node tasks.mjs
    image_build "$image/node_modules/.bin"
    user_check
}

# pinned PACKAGE: prints its version
pinned() { sed -n "s|^$1@||p" "$root/tests/pins/node-tools.npm"; }

case_npm() { node_check npm ""; }
case_pnpm() { node_check pnpm pnpm-lock.yaml "pnpm@$(pinned pnpm)"; }

case_yarn() {
    YARN_NPM_REGISTRY_SERVER=$registry YARN_GLOBAL_FOLDER=$tmp/yarn \
        YARN_NPM_MINIMAL_AGE_GATE=$age YARN_ENABLE_IMMUTABLE_INSTALLS=false \
        node_check yarn yarn.lock "yarn@$(pinned @yarnpkg/cli-dist)"
}

case_yarn_1() {
    quietly npm install --prefix "$tmp/classic" yarn@1.22.22
    YARN_REGISTRY=$registry PATH=$tmp/classic/node_modules/.bin:$PATH node_check yarn_1 yarn.lock
}

case_programs() {
    project_enter programs "$platform_archive"
    clone_enter
    image_build "$image/bin"
    equal "programs: the user has a name" stint "$("${in_container[@]}" id -un)"
    worker_check "$("$STINT" queue-task sleep --args '[0]')"
}

[ $# -gt 0 ] || set -- flat django uv celery bare npm pnpm yarn yarn_1 programs
for case in "$@"; do
    "case_$case"
done
passed
