// The JSON Schema of experiment files, for editors. It checks each value alone; only a run checks that they fit together.
import * as z from 'zod'
import { actionNames, manifestSchema } from './manifest.ts'

/** Returns the schema as the text of its file. It has draft 7, which more editors understand than later ones. */
export function jsonSchemaText(): string {
  const schema = z.toJSONSchema(manifestSchema, {
    io: 'input',
    target: 'draft-7',
    override: ({ jsonSchema, path }) => {
      const isFault = path.join('.') === 'properties.faults.items'
      if (isFault) jsonSchema.oneOf = actionNames.map(name => ({ required: [name] }))
    },
  })
  schema.patternProperties = { '^x-': { description: 'Holds anchors, and is otherwise ignored.' } }
  return `${JSON.stringify({ $schema: schema.$schema, title: 'An experiment of mupib', ...schema }, undefined, 2)}\n`
}
