import { readdirSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"

import { assert, it } from "@effect/vitest"

/** The driver's sources: the folder and the file beside it, without the code that changes or administers members. */
const sources = () => {
  const folder = fileURLToPath(new URL("../../../src/engines/etcd/", import.meta.url))
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter(
      (name) =>
        name.endsWith(".ts") &&
        !/(admin|adminCalls|storage|members|memberCalls|startCommand|replicaCommand)\.ts$/.test(name)
    )
    .map((name) => readFileSync(`${folder}${name}`, "utf8"))
}

/** Text literals, which is all that can reach the wire. */
const literals = (source: string): ReadonlyArray<string> =>
  [...source.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, "").matchAll(/"([^"\n]*)"|`([^`]*)`/g)].map(
    ([, quoted, template]) => quoted ?? template ?? ""
  )

it("the driver knows nine paths of etcd and two methods: none changes a cluster's members or its keys", () => {
  const all = sources().flatMap(literals)
  const paths = new Set(all.filter((text) => /^\/(v\d|debug|[a-z]+$)/.test(text)))
  assert.deepStrictEqual([...paths].toSorted(), [
    "/debug/vars",
    "/members",
    "/metrics",
    "/v3/auth/authenticate",
    "/v3/cluster/member/list",
    "/v3/kv/range",
    "/v3/maintenance/hashkv",
    "/v3/maintenance/status",
    "/v3/maintenance/transfer-leadership"
  ])
  const methods = new Set(all.filter((text) => /^(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)$/.test(text)))
  assert.deepStrictEqual([...methods].toSorted(), ["GET", "POST"])
  assert.isFalse(all.some((text) => /member\/(add|remove|update|promote)|\/kv\/(?!range)|\/lease\//.test(text)))
})

it("requests leave through the shared client only", () => {
  assert.isFalse(sources().some((source) => /\.request\(|fetch\(|node:https?|undici/.test(source)))
})

it("the driver does not import the one that changes members", () => {
  assert.isFalse(
    sources()
      .flatMap(literals)
      .some((text) =>
        /(admin|adminCalls|storage|members|memberCalls|startCommand|replicaCommand)\.ts$|\/members\//.test(text)
      )
  )
})
