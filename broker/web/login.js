/* SPDX-License-Identifier: MIT */
/* Who is there? The password, or the broker's own token, goes once; a cookie
 * that scripts cannot read comes back. */
import {h} from './base/dom.js';
import {call, wantsToken, whoAmI} from './base/api.js';
import {open} from './widgets/dialog.js';
import {field, fieldErrors} from './widgets/parts.js';

/* Returns a form whose last field is the secret. It calls done() after the login. */
function loginForm(fields, wrong, done) {
    const secret = Object.values(fields).at(-1);
    const form = h('form', {class: 'card login', on: {submit: async (e) => {
        e.preventDefault();
        fieldErrors(form, {});
        try {
            await call('POST', '/login', {body: Object.fromEntries(new FormData(form))});
            await whoAmI();
            done();
        } catch (problem) {
            secret.value = '';
            fieldErrors(form, {[secret.name]: problem.status === 401 ? wrong : problem.message});
        }
    }}}, Object.entries(fields).map(([label, input]) => field(label, input)),
    h('button', {type: 'submit', class: 'main'}, 'Log in'));
    return form;
}

function passwordForm(done) {
    return loginForm({
        Name: h('input', {name: 'user', autocomplete: 'username', required: true,
            autocapitalize: 'none', spellcheck: 'false'}),
        Password: h('input', {name: 'password', type: 'password',
            autocomplete: 'current-password', required: true}),
    }, 'The name or the password is not right.', done);
}

function tokenForm(done) {
    const form = loginForm({Token: h('input', {name: 'token', type: 'password',
        autocomplete: 'off', required: true})}, 'The token is not right.', done);
    form.prepend(h('p', null, 'Open the address that the broker has printed. Or paste the token '
        + 'from the file that its log names, usually ~/.local/state/stint/broker-token.'));
    return form;
}

const fittingForm = (done) => (wantsToken ? tokenForm : passwordForm)(done);

/* Asks above the page, which so keeps what was typed into it. Resolves true after the login. */
export const logInAgain = () => open('Log in again', (close) => [
    h('p', null, 'Your session has ended. What you have typed stays.'), fittingForm(() => close(true))]);

export function page(ctx) {
    ctx.head('Log in');
    const token = ctx.query.get('token');
    const ask = (make) => {
        const form = make(() => document.dispatchEvent(new CustomEvent('stint:login')));
        ctx.root.append(form);
        form.querySelector('input').focus();
        return form;
    };
    if (token) {
        history.replaceState(history.state, '', '#/login');
        const form = ask(tokenForm);
        form.elements.token.value = token;
        form.requestSubmit();
    } else if (wantsToken === null) {
        whoAmI(ctx.signal).catch(() => {}).then(() => ask(fittingForm));
    } else {
        ask(fittingForm);
    }
}
