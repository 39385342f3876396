// Writes src/openapi.gen.ts from api/openapi.yaml. With --check, this script fails if the file is out of date.
import { readFileSync, writeFileSync } from 'node:fs';
import openapiTS, { astToString, COMMENT_HEADER, NUMBER } from 'openapi-typescript';

const source = new URL('../../api/openapi.yaml', import.meta.url);
const target = new URL('src/openapi.gen.ts', import.meta.url);

/** These fields are nullable only for the sake of other generators. A null would break programs that read the exported type. */
const neverNull = ['#/components/schemas/LineItemPatch/quantity', '#/components/schemas/LineItemPatch/quantity_delta'];

/** @type {import('openapi-typescript').OpenAPITSOptions} */
const options = {
  defaultNonNullable: false,
  postTransform: (type, { path = '' }) => (neverNull.includes(path) ? NUMBER : type),
};
const types = COMMENT_HEADER + astToString(await openapiTS(source, options));

if (!process.argv.includes('--check')) writeFileSync(target, types);
else if (readFileSync(target, 'utf8') !== types) process.exit(1);
