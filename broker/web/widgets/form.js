/* SPDX-License-Identifier: MIT */
/* Forms that change something. A form sends what was typed, or says at the field why it does not.
 * It keeps its values until the broker has accepted them. No field has the type "number",
 * because a browser drops the h of "2h" there. */
import {h} from '../base/dom.js';
import {Problem} from '../base/api.js';
import {open} from './dialog.js';
import {fieldErrors} from './parts.js';

export const input = (name, props) => h('input', {name, autocomplete: 'off',
    spellcheck: 'false', ...props});

/* The error with which a form refuses these fields: {name: sentence}. */
export const refusal = (errors) => new Problem(400, 'invalid', '', errors);

/* Returns {name: read(control)}, without what is undefined. If read() throws for some controls,
 * this throws one refusal for all of them. */
export function valuesOf(controls, read) {
    const [values, errors] = [{}, {}];
    for (const control of controls) {
        try {
            const value = read(control);
            if (value !== undefined) values[control.name] = value;
        } catch (e) {
            errors[control.name] = e.message;
        }
    }
    if (Object.keys(errors).length) throw refusal(errors);
    return values;
}

/* Returns a form that calls send(form). What that throws stands at its fields, or else above
 * `buttons`, where the reader has just pressed. */
export function sendingForm(parts, buttons, send) {
    const wrong = h('p', {class: 'notice bad', role: 'alert', hidden: true});
    let isBusy = false;
    const form = h('form', {on: {submit: async (e) => {
        e.preventDefault();
        if (isBusy) return;
        isBusy = true;
        fieldErrors(form, {});
        wrong.hidden = true;
        try {
            await send(form);
        } catch (problem) {
            const errors = problem.errors ?? {};
            wrong.textContent = Object.keys(errors).length
                ? fieldErrors(form, errors).join('; ') : problem.message;
            wrong.hidden = !wrong.textContent;
            if (!wrong.hidden) wrong.scrollIntoView({block: 'nearest'});
        } finally {
            isBusy = false;
        }
    }}}, parts, wrong, buttons);
    return form;
}

/* The same in a dialog. Resolves true once send(form) has succeeded, and null if it was left. */
export function formDialog(title, verb, parts, send) {
    return open(title, (close) => [sendingForm(parts, h('div', {class: 'row end'},
        h('button', {type: 'button', on: {click: () => close(null)}}, 'Cancel'),
        h('button', {type: 'submit', class: 'main'}, verb)), async (form) => {
        await send(form);
        close(true);
    })]);
}
