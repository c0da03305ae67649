// Indents and colours JSON text. It works on tokens, because parsing would round large numbers.
import { h } from './dom.js';

const tokenPattern = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
const maxTokens = 5000;
const maxIndent = 20;

function isJson(text) {
    try {
        JSON.parse(text);
        return true;
    } catch {
        return false;
    }
}

/** Returns nodes and strings. Text that is not JSON, or very long, stays as it is. */
export function prettyJson(text) {
    const tokens = isJson(text) ? text.match(tokenPattern) : null;
    if (!tokens || tokens.length > maxTokens) return text;
    let depth = 0;
    const newline = () => `\n${'  '.repeat(Math.min(depth, maxIndent))}`;
    return tokens.map((token, at) => {
        if (token === '{' || token === '[') {
            depth += 1;
            return token + newline();
        }
        if (token === '}' || token === ']') {
            depth -= 1;
            return newline() + token;
        }
        if (token === ',') return token + newline();
        if (token === ':') return ': ';
        if (tokens[at + 1] === ':') return h('span.json-key', token);
        return h(token.startsWith('"') ? 'span.json-string' : 'span.json-literal', token);
    });
}
