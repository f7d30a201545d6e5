// SPDX-License-Identifier: MIT
// Classes of errors for which `instanceof` does not ask Error.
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

class ServiceError extends Error {
    static [Symbol.hasInstance](v) {
        return Object.prototype.isPrototypeOf.call(this.prototype, v);
    }
}
class NoSuchKey extends ServiceError {}

module.exports = {Expired, NoSuchKey, ServiceError, TokenError};
