// @ts-check
// Derives a curl command for each route from the OpenAPI document, so that the examples cannot become outdated.

/**
 * @typedef {object} Example
 * @property {string} command
 * @property {string[]} variables the shell variables that the command needs
 */

/** Whether the node runs with --dev, where API keys and JWTs are not needed, and made-up ones are rejected. */
const dev = document.querySelector('meta[name=cartd-prices]') !== null;

/**
 * The header for each security scheme, or '' if it needs none.
 * @type {Record<string, string>}
 */
const credentials = {
  CartToken: 'Cart-Token: $token',
  Customer: dev ? 'Cart-Customer: $customer_id' : 'Authorization: Bearer $jwt',
  CartCustomer: 'Cart-Customer: $customer_id',
  APIKey: dev ? '' : 'Authorization: Bearer $api_key',
};

const quoted = (/** @type {string} */ text) => `'${text.replaceAll("'", "'\\''")}'`;

/** Returns a sample body as a shell word. A node would reject a made-up cart or total, so they become variables. */
const bodyArgument = (/** @type {unknown} */ body) => quoted(JSON.stringify(body))
  .replace(/"(cart_id|token)":"[\w-]+"/g, `"$1":"'"$$$1"'"`)
  .replace(/("expected_total":\{"amount":)\d+/, `$1'"$$quoted_total"'`);

/** Returns the object that a `$ref` points to, or the argument itself if it is not a reference. */
const resolve = (/** @type {any} */ spec, /** @type {any} */ value) =>
  value?.$ref?.split('/').slice(1).reduce((/** @type {any} */ parent, /** @type {string} */ name) => parent[name], spec) ?? value;

/** Returns the first example of a parameter or media type. */
const sampleOf = (/** @type {any} */ spec, /** @type {any} */ { example, examples = {}, schema }) =>
  example ?? resolve(spec, Object.values(examples)[0])?.value ?? resolve(spec, schema)?.example;

/**
 * Returns the example for a route. It uses the route's first way to authenticate, and its first sample body.
 * @param {any} spec the OpenAPI document
 * @param {string} path
 * @param {string} method
 * @returns {Example}
 */
export function exampleOf(spec, path, method) {
  const operation = spec.paths[path][method];
  const required = [...(spec.paths[path].parameters ?? []), ...(operation.parameters ?? [])].map((each) => resolve(spec, each)).filter(({ required }) => required);
  const query = required.filter((each) => each.in === 'query').map((each) => `${each.name}=${sampleOf(spec, each) ?? `$${each.name}`}`).join('&');
  const base = spec.servers[0].url.replace(/\/$/, ''); // In the demo, each node has a path of its own.
  const url = location.origin + base + path.replace(/\{(\w+)\}/g, '$$$1') + (query && `?${query}`);
  const headers = [
    ...Object.keys((operation.security ?? spec.security)[0] ?? {}).map((scheme) => credentials[scheme]).filter(Boolean),
    ...required.filter((each) => each.in === 'header').map(({ name }) => `${name}: $${name.toLowerCase().replaceAll('-', '_')}`),
  ];
  const media = resolve(spec, operation.requestBody)?.content['application/json'];
  const body = media && sampleOf(spec, media);
  const hasBody = Object.keys(body ?? {}).length > 0;
  const streams = resolve(spec, operation.responses[200])?.content?.['text/event-stream'];

  const command = [
    ['curl', streams && '-N', method !== 'get' && `-X ${method.toUpperCase()}`, `"${url}"`].filter(Boolean).join(' '),
    ...headers.map((header) => `-H "${header}"`),
    ...(hasBody ? ['-H "Content-Type: application/json"', `-d ${bodyArgument(body)}`] : []),
  ].join(' \\\n  ');
  return { command, variables: [...new Set(command.match(/\$\w+/g))] };
}

/** A Swagger UI plugin that shows the example above the parameters of each route. */
export function examplePlugin(/** @type {any} */ { React: { createElement: h, useState } }) {
  function Box(/** @type {Example} */ { command, variables }) {
    const [status, setStatus] = useState('');
    const copy = async () => {
      const done = await navigator.clipboard?.writeText(command).then(() => true, () => false);
      setStatus(done ? 'Copied.' : 'The browser does not allow that: select the text instead.');
    };
    return h('div', { className: 'route-example' },
      h('div', null,
        h('h4', null, 'Example'),
        h('p', null, variables.length > 0 && `Set ${new Intl.ListFormat('en-GB').format(variables)} first.`),
        h('span', { role: 'status' }, status),
        h('button', { className: 'btn', onClick: copy }, 'Copy')),
      h('pre', { tabIndex: 0 }, command));
  }

  /** @type {any} */
  let spec;
  return {
    wrapComponents: {
      parameters: (/** @type {any} */ Parameters, /** @type {any} */ { specSelectors }) => (/** @type {any} */ props) => {
        spec ??= specSelectors.specJson().toJS();
        const [path, method] = props.pathMethod;
        const served = path.startsWith('/'); // The shop's own endpoints are listed by name.
        return h('div', null, served && h(Box, exampleOf(spec, path, method)), h(Parameters, props));
      },
    },
  };
}
