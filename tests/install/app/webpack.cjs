// SPDX-License-Identifier: MIT
// webpack.cjs FOLDER: bundles the application as webpack comes. A warning is a failure.
require('webpack')({
    mode: 'production',
    target: 'node',
    entry: {main: './traced_main.mjs', tasks: './traced_tasks.mjs'},
    optimization: {minimize: false}, // it takes long, and esbuild's bundle is minified
    ignoreWarnings: [{module: /@redis\/client/}], // it has optional dependencies
    output: {path: process.argv[2]},
}, (err, stats) => {
    if (err || stats.hasErrors() || stats.hasWarnings())
        throw err ?? new Error(stats.toString('errors-warnings'));
});
