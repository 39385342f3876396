// Package web serves the page of a node or of the demo: the files in static, which browsers run as they are.
//
// [Handler] answers the path of a view with index.html, which says whose page it is. All assets have one hash in their
// paths, so browsers keep them for ever. app.js, or demo.js in the demo, then shows the view that the address names. Views are
// functions of signals, and are drawn again when one of these changes. The folder cart has what both shops are made of, shop
// what the demo adds to that, and lib the rest.
//
// The folder docs is a page of its own: it shows the OpenAPI document of a node in Swagger UI, which is larger than all the
// rest and therefore loaded for nobody else.
//
// # The way of a click
//
//   - shopper.js has the cart that the page is about: its id is in the address, its token in the browser.
//   - A click changes a replica of the cart (replica.js): lines.js shows that at once, and cartd-client queues it until a
//     node takes or refuses it. That is clients/js, which `make vendor` bundles into the folder vendor.
//   - The cart as a node then has it comes back as an event: on one node by the client; in the demo by lib/demo.js, for the
//     columns of all regions (columns.js), which agreement.js compares.
//   - After each event the demo's shop reads the history of the cart (history.js). From that come what waits to be sent (rows.js),
//     the receipt of a merge (merge.js), the strip of time and the drawer "why".
//
// lib/demo.js also says what regions, nodes and links do, and changes it. The map and the load show that, and the
// tour plays what tour.js tells (play.js).
package web
