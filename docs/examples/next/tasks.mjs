// SPDX-License-Identifier: MIT
// The worker loads this file without Next, so it cannot use Next's aliases.
import {task} from 'stint';

export const countWords = task('count_words', {retry_failed: 3},
                               (run, text) => text.match(/\S+/g)?.length ?? 0);
