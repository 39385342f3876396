// Package web serves the web UI of a node or of the demo. Browsers run the files in static directly, without a build
// step.
//
// [Handler] serves index.html for the path of every view. Its meta tags say whether it belongs to a node or to the
// demo. All asset paths contain one content hash, so browsers can cache them forever. The entry point, app.js or
// demo.js, renders the view for the current URL. Views are functions of signals, and render again when a signal
// changes. The directory cart has the components that both shops share, shop has the demo's additions, and lib has the
// remaining helpers.
//
// office.js and the directory office are the back office page. It shares the styles and libraries of the shops, and
// calls only the documented API.
//
// The directory docs is a separate page, which shows a node's OpenAPI document in Swagger UI, and derives a table of
// contents and curl examples from it. Swagger UI is larger than all other assets together, so no other page loads it.
//
// A node also serves /cartd.js, the custom elements for shops' own pages. `make vendor` bundles it from
// clients/js/src/elements. The script loads its translations (the directory languages) and the address formats from
// /cartd-data. With --dev, elements.js shows the elements at /elements.
//
// # How a click is handled
//
//   - shopper.js tracks the current cart. Its id is in the URL, and its token is in localStorage.
//   - A click changes a local replica of the cart (replica.js), and lines.js shows the change immediately. cartd-client
//     queues the command until a node accepts or rejects it. `make vendor` bundles that client from clients/js.
//   - The updated cart comes back as an event. On a node's page, the client receives it. In the demo, lib/demo.js
//     receives the events for all regions' columns (columns.js), and agreement.js compares them.
//   - The client then requests a quote, which total.js shows. "Buy" opens a checkout at that total, and till.js pays for
//     it with a payment attempt. With [Options.SampleShop], prices and totals come from package sampleshop.
//   - After each event, the demo reads the cart's history (history.js). From it, the demo derives the unsent changes
//     (rows.js), the merge receipt (merge.js), the timeline and the "why" drawer.
//
// lib/demo.js also reports and controls the state of regions, nodes and links. The map and load views display that
// state, and play.js uses it to run the scenarios in tour.js. The race view buys the sample shop's limited product
// with a separate cart in each region (shop/race.js). lib/write.js reads the observed steps of one write, which the map
// (views/write.js) and the guide's experiment (shop/experiment.js) show.
package web
