/**
 * Checks that a snapshot's fields have the shapes that their types promise: it may come from JSON, or from a program
 * without types.
 */
import { nearestWord } from "@coterie/membership/internal/core/nearestWord"
import { unknownAmong } from "@coterie/membership/internal/core/unknownAmong"

type Fields = Readonly<Record<string, unknown>>
type Fault = string | undefined

/** A value as a message shows it. */
export const show = (value: unknown): string => {
  const json: string | undefined = typeof value === "number" ? undefined : JSON.stringify(value)
  const text = json ?? String(value)
  return text.length > 60 ? `${text.slice(0, 57)}...` : text
}

const isList = (value: unknown): value is ReadonlyArray<unknown> => Array.isArray(value) || ArrayBuffer.isView(value)
const isObject = (value: unknown): value is Fields => typeof value === "object" && value !== null && !isList(value)

const wrong = (what: string, value: unknown, expected: string): string =>
  `${what} is ${show(value)}: it must be ${expected}`

/** `examples` has a valid value for each field that is a list where it is given. */
const findListFault = (fields: Fields, owner: string, examples: Readonly<Record<string, string>>): Fault => {
  for (const name in examples) {
    if (fields[name] !== undefined && !isList(fields[name]))
      return wrong(`${name} of ${owner}`, fields[name], `a list, such as ${examples[name]}`)
  }
  return undefined
}

/** Checks a list of objects, and then each of them. */
const findEntryFault = (
  name: string,
  list: unknown,
  example: string,
  check: (entry: Fields, index: number) => Fault = () => undefined
): Fault => {
  if (!isList(list)) return wrong(name, list, `a list, such as [${example}]`)
  for (const [index, entry] of list.entries()) {
    const fault = isObject(entry)
      ? check(entry, index)
      : wrong(`${name}[${index}]`, entry, `an object, such as ${example}`)
    if (fault !== undefined) return fault
  }
  return undefined
}

const findMissing = (entry: Fields, owner: string, names: ReadonlyArray<string>): Fault => {
  const missing = names.find((name) => entry[name] === undefined)
  return missing === undefined ? undefined : `${owner} has no ${missing}: it needs ${names.join(" and ")}`
}

const nodeLists = { capacity: "[100]", limit: "[100]", domains: '["rack-1"]', attributes: '["ssd"]' }
const tenantLists = { shards: "[0, 1]", requires: '["ssd"]', forbids: '["ssd"]' }

/** The fields that a snapshot and the input of `makeSnapshot` share. */
const findSharedFault = (fields: Fields): Fault => {
  const { amounts, dimensions, nodes, pending, pins, resting, tenants } = fields
  if (!isList(dimensions)) return wrong("dimensions", dimensions, 'a list, such as ["bytes"]')
  if (!isList(amounts ?? [])) return wrong("amounts", amounts, 'a list, such as ["bytes"]')
  if (!isList(resting ?? [])) return wrong("resting", resting, "a list of shards, such as [0]")
  return (
    findEntryFault(
      "nodes",
      nodes,
      '{ id: "a" }',
      (node, index) =>
        findMissing(node, `nodes[${index}]`, ["id"]) ?? findListFault(node, String(node["id"]), nodeLists)
    ) ??
    findEntryFault("pins", pins ?? [], '{ shard: 0, node: "a" }', (pin, index) =>
      findMissing(pin, `pins[${index}]`, ["shard", "node"])
    ) ??
    findEntryFault("pending", pending ?? [], '{ shard: 0, from: "a", to: "b" }', (move, index) =>
      findMissing(move, `pending[${index}]`, ["shard", "to"])
    ) ??
    findEntryFault(
      "tenants",
      tenants ?? [],
      "{ shards: [0, 1] }",
      (tenant, index) =>
        findMissing(tenant, `tenant ${index}`, ["shards"]) ?? findListFault(tenant, `tenant ${index}`, tenantLists)
    )
  )
}

const whole = "an object with dimensions, nodes and shards"

/** Says what is wrong with the input of `makeSnapshot`, and what would be right. */
export const findInputFault = (input: unknown): Fault => {
  if (!isObject(input)) return wrong("the input", input, whole)
  const width = isList(input["dimensions"]) ? input["dimensions"].length : 0
  return (
    findUnknownField(input, "the input", inputFields) ??
    findSharedFault(input) ??
    findStrayAmount(input["amounts"], input["dimensions"]) ??
    findEntryFault("shards", input["shards"], '{ replicas: ["a"], load: [5] }', (shard, id) =>
      findShardShapeFault(shard, id, width)
    ) ??
    findMissingDimension(input["shards"], width)
  )
}

/** A misspelt amount would be averaged like a rate, and its node could get more than its limit. */
const findStrayAmount = (amounts: unknown, dimensions: unknown): Fault => {
  if (!isList(amounts) || !isList(dimensions)) return undefined
  const stray = amounts.find((name) => !dimensions.includes(name))
  return stray === undefined ? undefined : `amounts has ${show(stray)}: it must be one of ${dimensions.join(", ")}`
}

/** The fields of each list's entries. */
const entryFields = {
  nodes: ["id", "condition", "capacity", "limit", "domains", "attributes", "cpu"],
  shards: ["name", "replicas", "wanted", "load", "followerLoad", "size"],
  pins: ["shard", "node"],
  tenants: ["shards", "requires", "forbids", "perNodeMax", "nodesMax", "spread"],
  pending: ["shard", "from", "to"]
}
const inputFields = ["dimensions", ...Object.keys(entryFields), "resting", "amounts", "prefersRuns"]
const snapshotFields = [...inputFields, "without", "failed", "backoff", "movesAtOnce", "isTentative"]
const columns = ["count", "copies", "replicas", "load", "followerLoad", "size", "names", "wanted"]

/** What inventories call our fields. */
const synonyms = {
  domains: /zone|rack|region|^az$|^dc$|datacent/i,
  condition: /stat(e|us)|health|alive/i,
  attributes: /labels|tags/i,
  wanted: /replication|^rf$|copies/i
}

/** A plan that ignored `status` would use a dead node. */
const findUnknownField = (input: Fields, what: string, fields: ReadonlyArray<string>): Fault => {
  const stray = findStray(input, fields)
  if (stray !== undefined) return `${what} ${stray}`
  for (const [name, known] of Object.entries(entryFields)) {
    const list = input[name]
    if (!isList(list)) continue
    for (let index = 0; index < list.length; index++) {
      const fault = findStray(list[index], known)
      if (fault !== undefined) return `${name}[${index}] ${fault}`
    }
  }
  return undefined
}

/** Names the first field that is not known. The sentence lacks its subject. */
const findStray = (entry: unknown, known: ReadonlyArray<string>): Fault => {
  const name = unknownAmong(known, entry)?.option
  if (name === undefined) return undefined
  const nearest =
    nearestWord(name, known) ??
    Object.entries(synonyms).find(([field, other]) => known.includes(field) && other.test(name))?.[0]
  const hint = nearest === undefined ? "" : `. Did you mean ${nearest}?`
  return `has the unknown field ${show(name)}: it may have ${known.join(", ")}${hint}`
}

/** Without any load in one of the dimensions, no node could give or take a shard. */
const findMissingDimension = (shards: unknown, width: number): Fault => {
  const lengths = (isList(shards) ? shards : []).map((shard) =>
    isObject(shard) && isList(shard["load"]) ? shard["load"].length : 0
  )
  const most = lengths.reduce((longest, length) => Math.max(longest, length), 0)
  return most > 0 && most < width ? `no shard's load has ${width} numbers: it needs one for each dimension` : undefined
}

const findShardShapeFault = (shard: Fields, id: number, width: number): Fault => {
  const { name, replicas } = shard
  const of = (field: string): string => `${field} of shard ${typeof name === "string" ? name : id}`
  if (!isList(replicas) || !replicas.every((node) => typeof node === "string" || typeof node === "number"))
    return wrong(of("replicas"), replicas, 'a list of node ids, such as ["a", "b"]')
  for (const field of ["load", "followerLoad"]) {
    const load = shard[field] ?? shard["load"]
    // A number that is missing counts as unknown, and the plan reports its nodes as unreadable.
    if (isList(load)) continue
    const example = Array.from({ length: width }, () => (typeof load === "number" ? load : 5)).join(", ")
    return wrong(of(field), load, `a list with one number for each dimension, such as [${example}]`)
  }
  return undefined
}

/** The same for a snapshot. */
export const findShapeFault = (snapshot: unknown): Fault => {
  if (!isObject(snapshot)) return wrong("the snapshot", snapshot, whole)
  const { backoff, shards } = snapshot
  const stray =
    findUnknownField(snapshot, "the snapshot", snapshotFields) ??
    unknownAmong(columns, shards, "shards.")?.detail ??
    unknownAmong(["nodes", "shards"], backoff, "backoff.")?.detail
  if (stray !== undefined) return stray
  if (!isObject(shards) || !ArrayBuffer.isView(shards["replicas"]) || !isList(shards["load"]))
    return "shards must be columns of typed arrays: build the snapshot with makeSnapshot, or read it with readReplay"
  return findSharedFault(snapshot)
}
