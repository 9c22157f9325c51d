// Compiles each schema once in a process. That takes milliseconds, and many routes and servers have the same ones.
import ajvCompiler from '@fastify/ajv-compiler'

type Compile = ReturnType<ReturnType<typeof ajvCompiler>>

const build = ajvCompiler()
const builders = new Map<string, Compile>()
const compiled = new Map<string, ReturnType<Compile>>()

/** Fastify's factory of validators, but a schema gets the one that was made for its like. */
export function buildValidator(schemas: unknown, options: unknown): Compile {
  const kind = JSON.stringify([schemas, options])
  const compile = builders.getOrInsertComputed(kind, () => build(schemas as never, options as never))
  return (route => {
    const name = kind + JSON.stringify((route as { schema: unknown }).schema)
    return compiled.getOrInsertComputed(name, () => compile(route))
  }) as Compile
}
