// The token that rowq ui has printed at the end of its address. It is kept in the storage of this
// origin, and not in a cookie, which the browser would send to every port of the host.

const key = 'rowq-token';

/** @type {string | null} */
let token = null;

/** Returns the token, or null. Takes a new one out of the address bar. */
export function currentToken() {
    const given = /^#token=(\w+)$/.exec(location.hash)?.[1];
    if (given) {
        token = given;
        history.replaceState(null, '', location.pathname + location.search);
    }
    try {
        if (given) localStorage.setItem(key, given);
        return localStorage.getItem(key);
    } catch { // the browser blocks storage
        return token;
    }
}

/**
 * Drops a token that the server has refused, which may be that of an earlier process. It would hide the
 * password of the browser's login dialog. Returns whether there was one.
 * @param {string | null} refused
 */
export function forgetToken(refused) {
    if (token === refused) token = null;
    try {
        if (localStorage.getItem(key) === refused) localStorage.removeItem(key);
    } catch { // as above
    }
    return refused !== null;
}
