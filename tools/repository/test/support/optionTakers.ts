/** Asks the compiler which public functions take options, so that no list of them can miss one. */
import { resolve } from "node:path"

import { API, SymbolFlags, TypeFlags } from "typescript/sync"

import { entryPoints, isInternal } from "../../src/publicExports.ts"
import { packageFolders } from "../../src/release/Packages.ts"
import { root } from "../../src/Sources.ts"

/** Far enough for the options of `answer`, which the `run` among the options of `runShards` gets. */
const depthMax = 6

const isOurs = (declaration) => declaration !== undefined && !declaration.path.includes("/node_modules/")
const ownFields = (type) => type.getProperties().filter(({ declarations }) => declarations.some(isOurs))
const typeName = (type) => (type.getAliasSymbol() ?? type.getSymbol())?.name ?? ""

const objectsIn = (type) =>
  (type.flags & TypeFlags.Union ? type.getTypes() : [type]).filter(
    ({ flags }) => flags & (TypeFlags.Object | TypeFlags.Intersection | TypeFlags.Conditional)
  )

/** Those that a caller writes as `{ ... }`. */
const recordsIn = (type) =>
  objectsIn(type).filter((one) => one.getCallSignatures().length === 0 && ownFields(one).length > 0)

const optionsName = /options|settings|limits|hooks/i

/** The name says so, or a field is optional, so that nothing else would notice a misspelt one. */
const mayBeOptions = (parameter, record) =>
  optionsName.test(`${parameter} ${typeName(record)}`) ||
  ownFields(record).some(({ flags }) => flags & SymbolFlags.Optional)

/** The signature of an `Effect.fn` has one rest parameter, whose type is a tuple. */
const parametersOf = (checker, signature) =>
  signature.getParameters().flatMap((parameter) => {
    const type = checker.getTypeOfSymbol(parameter)
    const types = signature.hasRestParameter && checker.isTupleType(type) ? checker.getTypeArguments(type) : [type]
    return types.map((one) => ({
      name: parameter.name,
      type: (one.flags & TypeFlags.TypeParameter && checker.getBaseConstraintOfType(one)) || one
    }))
  })

/** What the compiler knows of one argument: its fields, and those of them that are groups of fields. */
const describe = (checker, records) => {
  const fields = records.flatMap(ownFields)
  const groupsOf = (field) => {
    const type = checker.getNonNullableType(checker.getTypeOfSymbol(field))
    const isList = checker.isArrayType(type)
    const groups = recordsIn(isList ? checker.getTypeArguments(type)[0] : type)
    return groups.map((group) => ({ name: field.name, isList, fields: ownFields(group).map(({ name }) => name) }))
  }
  return { fields: fields.map(({ name }) => name), groups: fields.flatMap(groupsOf) }
}

/**
 * The arguments that may be options, by the shortest way to them. `election/jobs openJobs().runOnce 0` is the first
 * argument of a method of what `openJobs` returns, or of a service if `openJobs` were its key. `run(owned)` is an
 * argument of the user's `run`.
 */
export const optionTakers = () => {
  using api = new API({ cwd: root })
  const entries = packageFolders
    .flatMap((folder) => Array.from(entryPoints(`packages/${folder}`)))
    .filter(([path]) => !isInternal(path))
    .map(([path, file]) => ({ path: path.replace("@coterie/", ""), file: resolve(root, file) }))
  const { options } = api.parseConfigFile(resolve(root, "tsconfig.json"))
  const { checker } = api
    .createProgram(
      entries.map(({ file }) => file),
      options
    )
    .getProject()

  const found = new Map()
  const seen = new Set()
  const isNew = (...key) => seen.size < seen.add(key.join(" ")).size
  const queue = []

  /** `isUsers` marks what the user writes, and Coterie calls. */
  const walkSignature = (name, signature, isUsers) => {
    for (const [index, parameter] of parametersOf(checker, signature).entries()) {
      queue.push([`${name}(${parameter.name})`, parameter.type, !isUsers])
      const records = recordsIn(parameter.type)
      if (isUsers || !records.some((record) => mayBeOptions(parameter.name, record))) continue
      const { declaration } = signature
      const place = isOurs(declaration) ? [declaration.path, declaration.index, records.map(typeName)] : [name]
      if (isNew(...place, index)) found.set(`${name} ${index}`, describe(checker, records))
    }
    queue.push([`${name}()`, signature.getReturnType(), isUsers])
  }
  const walk = (name, type, isUsers) => {
    for (const signature of type.getCallSignatures()) walkSignature(name, signature, isUsers)
    if (["Promise", "Effect"].includes(type.getSymbol()?.name))
      queue.push([name, checker.getTypeArguments(type)[0], isUsers])
    const service = type.getProperty("Service")
    if (service !== undefined) queue.push([`${name}()`, checker.getTypeOfSymbol(service), isUsers])
    for (const field of ownFields(type))
      if (!field.name.startsWith("~")) queue.push([`${name}.${field.name}`, checker.getTypeOfSymbol(field), isUsers])
  }

  for (const { file, path } of entries)
    for (const exported of checker.getExportsOfModule(checker.getSymbolOfSourceFile(file))) {
      const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
      if (symbol.flags & SymbolFlags.Value)
        queue.push([`${path} ${exported.name}`, checker.getTypeOfSymbol(symbol), false])
    }
  for (let depth = 0; depth < depthMax; depth++)
    for (const [name, type, isUsers] of queue.splice(0))
      for (const one of objectsIn(type)) if (isNew(one.id, isUsers)) walk(name, one, isUsers)
  return found
}
