import { readdirSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

import { assert, it } from "@effect/vitest"

/** The driver's sources: the folder and the file beside it, without the driver that changes members. */
const sources = () => {
  const folder = fileURLToPath(new URL("../../../src/engines/rqlite/", import.meta.url))
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !/(members|memberCalls|startCommand|replicaCommand)\.ts$/.test(name))
    .map((name) => readFileSync(`${folder}${name}`, "utf8"))
}

/** Text literals, which is all that can reach the wire. */
const literals = (source: string): ReadonlyArray<string> =>
  [...source.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, "").matchAll(/"([^"\n]*)"|`([^`]*)`/g)].map(
    ([, quoted, template]) => quoted ?? template ?? ""
  )

it("the driver knows seven paths of rqlite and two methods: none changes a group's members or its data", () => {
  const all = sources().flatMap(literals)
  const paths = new Set(all.filter((text) => /^\/[a-z]/.test(text)))
  assert.deepStrictEqual([...paths].toSorted(), [
    "/db/query",
    "/debug/pprof/heap",
    "/debug/vars",
    "/leader",
    "/nodes",
    "/readyz",
    "/status"
  ])
  const methods = new Set(all.filter((text) => /^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)$/.test(text)))
  assert.deepStrictEqual([...methods].toSorted(), ["GET", "POST"])
  assert.isFalse(all.some((text) => /\/(remove|join|boot|notify|load|db(?!\/query))\b/.test(text)))
})

it("requests leave through the shared client only", () => {
  assert.isFalse(sources().some((source) => /\.request\(|fetch\(|node:https?|undici/.test(source)))
})

it("the driver does not import the one that changes members", () => {
  assert.isFalse(
    sources()
      .flatMap(literals)
      .some((text) => /(members|memberCalls|startCommand|replicaCommand)\.ts$|\/members\//.test(text))
  )
})
