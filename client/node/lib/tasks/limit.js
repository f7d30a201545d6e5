// SPDX-License-Identifier: MIT
// Notes the limits that an application declares beside its tasks.
'use strict';
const {StintError} = require('../base/errors.js');
const {isGroup, isLimit} = require('../base/ids.js');
const {inSeconds} = require('../base/time.js');
const {limitWords, VALUES} = require('../control/limits.js');
const {registry} = require('../functions/registry.js');

/** @param {string} name @param {Record<string, any>} given */
function limit(name, {group, ...given} = {}) {
    const groups = group == null ? undefined : [group].flat();
    const settings = Object.fromEntries(Object.entries(given).filter(([, value]) => value != null));
    if ('per' in settings)
        settings.per = inSeconds(settings.per);
    if (!isLimit(name))
        throw new StintError('INVALID', 'a limit is NAME or NAME/KEY');
    if (Object.keys(given).some((key) => !VALUES.includes(key)))
        throw new StintError('INVALID', `the settings of a limit are ${VALUES.join(', ')}, group`);
    if (groups !== undefined && (groups.length === 0 || !groups.every(isGroup)))
        throw new StintError('INVALID', 'group must be the name of a group, or an array of them');
    if (settings.rate > 0 && !settings.per)
        throw new StintError('INVALID', 'a rate needs its period: set per, too');
    const words = ['group', groups?.join(',') ?? '*',
                   ...Object.keys(settings).length > 0 ? limitWords(settings) : []];
    registry.limits = {...registry.limits, [name]: {settings: {...settings, group: groups}, words}};
}

module.exports = {limit};
