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
    declare(name, {...settings, ...groups && {group: groups}});
}

/** A session and a limit with its name add up, in either order.
 * @param {string} name @param {Record<string, any>} settings */
function declare(name, settings) {
    const before = registry.limits?.[name]?.settings ?? {};
    if ('session' in before !== 'session' in settings) {
        if ([before, settings].some(({running = 1}) => running !== 1))
            throw new StintError('INVALID', `${name} is a session, so its running is always 1`);
        if (before.group && settings.group && String(before.group) !== String(settings.group))
            throw new StintError('INVALID', `the session ${name} and its limit need the same group`);
        settings = {...before, ...settings};
    }
    const {group, session, ...values} = settings.session ? {...settings, running: 1} : settings;
    const words = ['group', group?.join(',') ?? '*', ...Object.keys(values).length > 0 ? limitWords(values) : []];
    if (session)
        words.push('session', session === 'forever' ? session : String(Math.round(session * 1000)));
    registry.limits = {...registry.limits, [name]: {settings, words}};
}

module.exports = {declare, limit};
