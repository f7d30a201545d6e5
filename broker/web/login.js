/* SPDX-License-Identifier: MIT */
/* Who is there? The password, or the broker's own token, goes once; a cookie
 * that scripts cannot read comes back. */
import {h} from './dom.js';
import {call, wantsToken, whoAmI} from './api.js';
import {field, fieldErrors} from './parts.js';

/* Shows a form whose last field is the secret, and returns it. */
function formShow(ctx, fields, wrong) {
    const inputs = Object.values(fields), secret = inputs.at(-1);
    const form = h('form', {class: 'card login', on: {submit: async (e) => {
        e.preventDefault();
        fieldErrors(form, {});
        try {
            await call('POST', '/login', {body: Object.fromEntries(new FormData(form))});
            document.dispatchEvent(new CustomEvent('stint:login'));
        } catch (problem) {
            secret.value = '';
            fieldErrors(form, {[secret.name]: problem.status === 401 ? wrong : problem.message});
        }
    }}}, Object.entries(fields).map(([label, input]) => field(label, input)),
    h('button', {type: 'submit', class: 'main'}, 'Log in'));
    ctx.root.append(form);
    inputs[0].focus();
    return form;
}

function passwordAsk(ctx) {
    formShow(ctx, {
        Name: h('input', {name: 'user', autocomplete: 'username', required: true,
            autocapitalize: 'none', spellcheck: 'false'}),
        Password: h('input', {name: 'password', type: 'password',
            autocomplete: 'current-password', required: true}),
    }, 'The name or the password is not right.');
}

function tokenAsk(ctx) {
    const form = formShow(ctx, {Token: h('input', {name: 'token', type: 'password',
        autocomplete: 'off', required: true})}, 'The token is not right.');
    form.prepend(h('p', null, 'Open the address that the broker has printed. Or paste the token '
        + 'from the file that its log names, usually ~/.local/state/stint/broker-token.'));
    return form;
}

export function page(ctx) {
    ctx.head('Log in');
    const token = ctx.query.get('token');
    const ask = () => (wantsToken ? tokenAsk : passwordAsk)(ctx);
    if (token) {
        history.replaceState(history.state, '', '#/login');
        const form = tokenAsk(ctx);
        form.elements.token.value = token;
        form.requestSubmit();
    } else if (wantsToken === null) {
        whoAmI(ctx.signal).then(ask, ask);
    } else {
        ask();
    }
}
