// @ts-check
// Shows the node's OpenAPI document in Swagger UI, which can send requests to the node.

/** @type {any} */
const { SwaggerUIBundle } = window;

const dark = matchMedia('(prefers-color-scheme: dark)');
const colour = () => document.documentElement.classList.toggle('dark-mode', dark.matches);
dark.addEventListener('change', colour);
colour();

const ui = SwaggerUIBundle({
  url: '/openapi.yaml',
  dom_id: '#docs',
  deepLinking: true,
  defaultModelsExpandDepth: 0,
  displayRequestDuration: true,
  syntaxHighlight: { theme: 'obsidian' },
  tryItOutEnabled: true,
  validatorUrl: 'none', // The default validator is an external service.
  plugins: [{
    statePlugins: {
      spec: {
        // Disable "Try it out" for event streams: Swagger UI shows a response only after it has ended.
        wrapSelectors: { allowTryItOutFor: () => (/** @type {any} */ _state, /** @type {string} */ path) => !path.endsWith('/events') },
      },
    },
  }],
  // Use the token of a newly created cart for later requests.
  responseInterceptor: (/** @type {any} */ response) => {
    if (response.status === 201 && response.obj?.token) ui.preauthorizeApiKey('CartToken', response.obj.token);
    return response;
  },
});
