/** The tables of docs/reference/configuration.md come from the schema. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema, SchemaAST } from "effect"

import { configFromCode } from "../../src/config/configFromCode.ts"
import { bundledFeatures as features } from "../../src/features/bundled.ts"
import { configSchema } from "../../src/runtime/configSchema.ts"
import { reloadableKeys } from "../../src/runtime/reload/makeReloader.ts"
import { isWithin } from "../../src/runtime/reload/settings.ts"
import { referencePage, table, withGeneratedPart } from "./generatedPart.ts"

const page = referencePage("configuration.md")

interface Option {
  readonly path: string
  readonly description: string
  /** Where the keys depend on the section's kind or mode: those that take this key; empty means all. */
  readonly takers: ReadonlyArray<string>
}

const isHostPort = (type: SchemaAST.Objects): boolean =>
  type.propertySignatures.map(({ name }) => name).join() === "host,port"

/** Every key, in the order of the schema. */
const optionsOf = (ast: SchemaAST.AST, path: ReadonlyArray<string>): ReadonlyArray<Option> => {
  if (SchemaAST.isDeclaration(ast)) return optionsOfCases(ast.typeParameters, path)
  return SchemaAST.isObjects(ast)
    ? ast.propertySignatures.flatMap(({ name, type }) => {
        const at = [...path, String(name)]
        const { description } = (type.context?.annotations ?? {}) as { readonly description?: string }
        const isSection =
          isBySomeKey(type) || (SchemaAST.isObjects(type) && type.indexSignatures.length === 0 && !isHostPort(type))
        if (SchemaAST.isNever(type)) return []
        const list = SchemaAST.isArrays(type) ? type.rest[0] : undefined
        const inner = isSection ? optionsOf(type, at) : list === undefined ? [] : optionsOf(list, [...at, "*"])
        return [{ path: at.join("."), description: description ?? "", takers: [] }, ...inner]
      })
    : []
}

const isBySomeKey = (type: SchemaAST.AST): boolean =>
  SchemaAST.isDeclaration(type) && type.typeParameters.some(SchemaAST.isObjects)

/** The keys of all cases; the first of them has only what every case takes. */
const optionsOfCases = (
  [shared, ...cases]: ReadonlyArray<SchemaAST.AST>,
  path: ReadonlyArray<string>
): ReadonlyArray<Option> => {
  const options = described(shared, path)
  const common = options.length
  for (const one of cases) {
    let place = common - 1
    for (const option of described(one, path)) {
      const known = options.findIndex((other) => other.path === option.path && other.description === option.description)
      const namesake = options.findLastIndex(({ path }) => path === option.path)
      place = known < 0 ? Math.max(place, namesake) + 1 : known
      if (known < 0) options.splice(place, 0, option)
      if (place >= common) options[place] = { ...option, takers: [...options[place].takers, nameOf(one)] }
    }
  }
  return options
}

const described = (ast: SchemaAST.AST, path: ReadonlyArray<string>): Array<Option> =>
  optionsOf(ast, path).filter(({ description }) => description !== "")

const nameOf = (one: SchemaAST.AST): string =>
  SchemaAST.isObjects(one)
    ? one.propertySignatures.flatMap(({ type }) => (SchemaAST.isLiteral(type) ? [type.literal] : [])).join()
    : ""

/** What several engines and the system account share with `backend` is listed there. */
const isRepeated = (option: Option, options: ReadonlyArray<Option>): boolean =>
  ["backends.*.", "backend.system."].some(
    (prefix) =>
      option.path.startsWith(prefix) &&
      options.some(
        ({ description, path }) =>
          path === `backend.${option.path.slice(prefix.length)}` && description === option.description
      )
  )

/** A section has a line of its own only where its keys are listed elsewhere. */
const hasOwnKeys = (section: string, options: ReadonlyArray<Option>): boolean =>
  options.some(({ path }) => path.startsWith(`${section}.`) && !path.startsWith(`${section}.*`))

const defaultAt = (defaults: unknown, path: string): string => {
  if (path === "cluster") return "required"
  if (path === "node.id") return "host name"
  const value = path
    .split(".")
    .reduce<unknown>(
      (inner, key) => (typeof inner === "object" && inner !== null ? Reflect.get(inner, key) : undefined),
      defaults
    )
  if (value === undefined) return ""
  return typeof value === "object" ? "empty" : `\`${value as string}\``
}

const schema = configSchema(features)

/** The keys that a reload may change, with any kind of `backend`. */
const reloadable = [
  ...reloadableKeys(features, { backend: { kind: "none" }, backends: [] }),
  ...features
    .flatMap(({ engines = {} }) => Object.values(engines))
    .flatMap(({ reloadable = [] }) => reloadable.map((key) => `backend.${key}`))
]

const isReloadable = ({ path }: Option): boolean => reloadable.some((section) => isWithin(path, section))

it("the page of options says what the schema says", async () => {
  const config = await Effect.runPromise(configFromCode(schema, { cluster: "x" }))
  const defaults = Schema.encodeSync(schema)(config)
  const all = optionsOf(schema.ast, [])
  const listed = all.filter((option) => !isRepeated(option, all))
  const options = listed.filter(({ path }) => !hasOwnKeys(path, listed))
  const sections = Map.groupBy(options, ({ path }) => path.split(".")[0])
  const tables = [...sections].map(([section, members]) => {
    const isByCase = members.some(({ takers }) => takers.length > 0)
    const tag = members[0].path.split(".").at(-1) ?? ""
    const reloads = members.some(isReloadable)
    const rows = members.map((option) => [
      `\`${option.path}\``,
      ...(isByCase ? [option.takers.join(", ") || "any"] : []),
      defaultAt(defaults, option.path),
      ...(reloads ? [isReloadable(option) ? "yes" : ""] : []),
      option.description
    ])
    const head = ["key", ...(isByCase ? [`for \`${tag}\``] : []), "default", ...(reloads ? ["reload"] : []), "meaning"]
    return `## ${section}\n\n${table(head, rows)}`
  })
  await expect(withGeneratedPart(page, tables)).toMatchFileSnapshot(page)
})
