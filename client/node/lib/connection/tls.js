// SPDX-License-Identifier: MIT
// Makes the options of TLS that a URL asks for.
'use strict';
const {readdirSync, statSync} = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const tls = require('node:tls');

const {fileRead} = require('../base/secret_files.js');

// Node.js calls checkServerIdentity only for a certificate whose chain is
// valid, and node-redis does not show its socket before it sends the password.
// So the first URL with a fingerprint wraps tls.connect. The wrapper changes
// only connections with this option. Those that miss the wrapper fail.
const PINS = 'stintFingerprints';
let isWrapped = false;

/** @param {tls.PeerCertificate} certificate @param {string[]} fingerprints */
function pinCheck(certificate, fingerprints) {
    const seen = certificate?.fingerprint256?.replaceAll(':', '').toLowerCase();
    return fingerprints.includes(seen) ? undefined : new Error(
        `the certificate has the fingerprint ${seen}, which tls_fingerprint ` +
        'does not name');
}

function connectWrap() {
    const connect = tls.connect;
    tls.connect = function (...args) {
        const fingerprints = args[0]?.[PINS];
        if (fingerprints === undefined)
            return Reflect.apply(connect, this, args);
        const socket = connect({...args[0], rejectUnauthorized: false});
        const emit = socket.emit;
        // The library must not hear of a connection to the wrong server.
        socket.emit = (event, ...more) => {
            const err = event === 'secureConnect' &&
                pinCheck(socket.getPeerCertificate(), fingerprints);
            if (!err)
                return Reflect.apply(emit, socket, [event, ...more]);
            socket.destroy(err);
            return false;
        };
        return socket;
    };
    isWrapped = true;
}

/** @returns {object} */
function checks(own) {
    const fingerprints = own.tls_fingerprint?.split(',');
    if (fingerprints !== undefined) {
        if (!isWrapped)
            connectWrap();
        return {[PINS]: fingerprints, rejectUnauthorized: true,
                checkServerIdentity: (_, seen) => pinCheck(seen, fingerprints)};
    }
    return {full: {}, ca: {checkServerIdentity() {}},
            none: {rejectUnauthorized: false}}[own.tls_verify ?? 'full'];
}

// Reads the files that the URL names. Returns a function that gives the options
// of tls.connect for a host, or undefined without TLS.
/** @returns {(host?: string) => tls.ConnectionOptions | undefined} */
function tlsOptions(url) {
    if (!url.tls)
        return () => undefined;
    const {own} = url, to = checks(own);
    if (own.tls_ca !== undefined)
        to.ca = statSync(own.tls_ca, {throwIfNoEntry: false})?.isDirectory()
            ? readdirSync(own.tls_ca).map((name) =>
                fileRead(path.join(own.tls_ca, name), 'authority'))
            : fileRead(own.tls_ca, 'authority');
    if (own.tls_cert !== undefined)
        to.cert = fileRead(own.tls_cert, 'certificate');
    if (own.tls_key !== undefined)
        to.key = fileRead(own.tls_key, 'key');
    // Node.js sends no name (SNI) unless it is told to. Clusters and sentinels
    // often announce addresses, while the certificates have the URL's first host.
    const first = url.nodes[0].host;
    return (host = first) => {
        if (own.tls_name !== undefined || !net.isIP(host))
            return {...to, servername: own.tls_name ?? host};
        return net.isIP(first) ? to : {
            checkServerIdentity: (_, seen) =>
                tls.checkServerIdentity(host, seen) &&
                tls.checkServerIdentity(first, seen),
            ...to, servername: first};
    };
}

module.exports = {tlsOptions};
