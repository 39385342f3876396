// Checks that common tools accept the OpenAPI document: Redocly lints it, and Ajv compiles each schema.
import { readFileSync } from "node:fs";
import * as redocly from "@redocly/openapi-core";
import Ajv from "ajv";

const file = process.argv[2];
const faults = [];

const excused = new Set([
  // These two routes have no 4xx response.
  "operation-4xx-response #/paths/~1readyz/get/responses",
  "operation-4xx-response #/paths/~1openapi.yaml/get/responses",
  // OpenAPI 3.0 can describe the items of a stream only in an extension, so this schema looks unused.
  "no-unused-components #/components/schemas/CartEvent",
]);

const config = await redocly.createConfig({ extends: ["recommended-strict"], rules: { "no-invalid-schema-examples": "error" } });
for (const { ruleId, location, message } of await redocly.lint({ ref: file, config })) {
  if (!excused.has(`${ruleId} ${location[0].pointer}`)) faults.push(`${location[0].pointer}: ${message} (${ruleId})`);
}

const { components } = redocly.parseYaml(readFileSync(file, "utf8"));
const ajv = new Ajv({ validateFormats: false, strictTypes: true });
ajv.addVocabulary(["components", "discriminator", "example", "x-go-name", "x-go-type", "x-go-type-skip-optional-pointer"]);
ajv.addSchema({ components }, "document");
for (const name of Object.keys(components.schemas)) {
  try {
    ajv.compile({ $ref: `document#/components/schemas/${name}` });
  } catch (error) {
    faults.push(`#/components/schemas/${name}: ${error.message} (Ajv)`);
  }
}

for (const fault of faults) console.error(file + fault);
process.exitCode = faults.length > 0 ? 1 : 0;
