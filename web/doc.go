// Package web serves the page of a node or of the demo: the files in static, which browsers run as they are.
//
// [Handler] answers the path of a view with index.html, which says whose page it is. All assets have one hash in their
// paths, so browsers keep them for ever. app.js then shows the view that the address names. Views are functions of
// signals, and are drawn again when one of these changes; lib has what they are made of.
//
// The folder docs is a page of its own: it shows the OpenAPI document of a node in Swagger UI, which is larger than all the
// rest and therefore loaded for nobody else.
//
// # The way of a click
//
//   - shopper.js has the cart that the page is about: its id is in the address, its token in the browser.
//   - A click changes a replica of the cart (replica.js): lines.js shows that at once, and cartd-client queues it until a
//     node takes or refuses it. That is clients/js, which `make vendor` bundles into the folder vendor.
//   - The cart as a node then has it comes back as an event: on one node by the client; in the demo by demo.js, for the
//     columns of all regions (columns.js), which agreement.js compares.
//
// In the demo, demo.js also says what regions, nodes and links do, and changes it. The map and the load show that; the
// tour plays what tour.js tells (play.js); and the drawer "why" asks for the history of the cart (history.js).
package web
