// The client of the JSON API, which api/openapi.json describes.
import { currentToken, forgetToken } from './token.js';

/** `code` is the API's error code, or 'unreachable' if rowq ui did not answer. */
export class ApiError extends Error {
    constructor(code, message) {
        super(message);
        this.code = code;
    }
}

// A document stays on one table, and the switcher loads a new document. So a dialog, a selection or
// a late response can never apply to another table. Null if the only table is not named.
let table = new URLSearchParams(location.search).get('table');

/** Returns the tables that the server offers, and the one that this document shows. */
export async function loadTables() {
    const { tables, default: fallback } = await request('tables');
    if (tables.length > 1) table ??= fallback;
    return { tables, table };
}

/** Returns a relative URL that keeps the table. Null and undefined parameters are left out. */
export function url(path, parameters = {}) {
    const given = Object.entries({ table, ...parameters })
        .filter(([, value]) => (value ?? null) !== null);
    return given.length > 0 ? `${path}?${new URLSearchParams(given)}` : path;
}

async function request(path, options = {}) {
    const token = currentToken();
    const headers = { ...options.headers, ...(token && { Authorization: `Bearer ${token}` }) };
    // Unlike the document's URL, this base never holds a password, which fetch() would refuse.
    const base = location.origin + location.pathname;
    let response;
    let body;
    try {
        response = await fetch(new URL(`api/${path}`, base), { ...options, headers });
        body = await response.json();
    } catch {
        const status = response ? ` The response had status ${response.status}.` : '';
        throw new ApiError('unreachable', `Check that rowq ui is still running.${status}`);
    }
    if (response.status === 401 && forgetToken(token)) return request(path, options);
    if (!response.ok) throw new ApiError(body.code, body.message);
    return body;
}

/** Unless `fresh` is set, the server may answer with a recent result that it shares. */
export function get(path, parameters, fresh) {
    const headers = fresh ? { 'Cache-Control': 'no-cache' } : {};
    return request(url(path, parameters), { headers, signal: AbortSignal.timeout(60_000) });
}

/** For catch(): turns an ApiError with this code into null. */
export const nullIf = (code) => (error) => {
    if (error.code !== code) throw error;
    return null;
};

export function post(path, body) {
    return request(url(path), {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body: JSON.stringify(body, (_, value) => value ?? undefined),
    });
}
