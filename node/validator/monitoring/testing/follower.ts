// Follows the ledger as a stranger's program would: it imports nothing, and sees only what /openapi.json describes.

/** Returns the values of all fields with this name that the schema describes. */
function described(name, schema, value) {
  if (schema.items) return value.flatMap(item => described(name, schema.items, item))
  return Object.entries(schema.properties ?? {}).flatMap(([field, inner]) => {
    if (value[field] === undefined) return []
    return field === name ? [value[field]] : described(name, inner, value[field])
  })
}

const schemaOf = (route, status) => route.responses[status]?.content['application/json']?.schema

/** Yields each block's height and verdicts for ever. Where the validator has pruned, it goes on at the height that it is told. */
export async function* follow(base, secret) {
  const { paths } = await (await fetch(`${base}/openapi.json`)).json()
  const [path, { get: route }] = Object.entries(paths).find(
    ([, { get }]) =>
      get.parameters?.some(({ name }) => name === 'from') && JSON.stringify(get.responses[200]).includes('"verdict"'),
  )
  const headers = route.security.length > 0 ? { authorization: `Bearer ${secret}` } : {}
  for (let from = 1; ;) {
    const response = await fetch(`${base}${path}?from=${from}`, { headers })
    const [schema, text] = [schemaOf(route, response.status), await response.text()]
    if (response.status === 410) [from] = described('completeFrom', schema, JSON.parse(text))
    else if (!response.ok && response.status < 500) throw new Error(text)
    const blocks = response.ok ? JSON.parse(text).blocks : []
    for (const block of blocks) {
      yield { height: block.height, verdicts: described('verdict', schema.properties.blocks.items, block) }
      from = block.height + 1
    }
    if (blocks.length === 0) await new Promise(resume => setTimeout(resume, 50))
  }
}
