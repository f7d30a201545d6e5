// SPDX-License-Identifier: MIT
// Classes of errors as older libraries write them.
'use strict';
const {inherits} = require('node:util');

function TokenError(message) {
    this.message = message;
}
inherits(TokenError, Error);

function Expired(message) {
    TokenError.call(this, message);
}
inherits(Expired, TokenError);

module.exports = {Expired, TokenError};
