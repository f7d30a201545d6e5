// SPDX-License-Identifier: MIT
// A function that another service runs. It is in no registry, so no worker of this program serves it.
'use strict';
const {Refused} = require('../base/errors.js');
const {defaultClient} = require('../client/default_client.js');
const {valuesRead} = require('../queueing/options.js');
const {methodsMake} = require('./delay.js');
const {nameCheck, optionsJoin, schemasRead} = require('./settings.js');

/** See index.d.cts.
 * @param {string} name @param {object} [options] */
function remote(name, options = {}) {
    nameCheck('remote', name);
    const {schema, result, ...defaults} = optionsJoin({}, options);
    const {errors} = valuesRead(defaults);
    if (Object.keys(errors).length > 0)
        throw new Refused('INVALID', errors);
    /** @type {any} */
    const definition = {name, schemas: schemasRead(`remote ${name}`, schema, result), result,
                        defaults: {}};
    return methodsMake(definition, defaults, defaultClient, defaults);
}

module.exports = {remote};
