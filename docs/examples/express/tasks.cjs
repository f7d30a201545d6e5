// SPDX-License-Identifier: MIT
const {task} = require('stint');

exports.countWords = task('count_words', {retry_failed: 3},
                          (run, text) => text.match(/\S+/g)?.length ?? 0);
