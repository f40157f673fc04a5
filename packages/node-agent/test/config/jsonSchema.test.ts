import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { Ajv } from "ajv"
import { expect, it } from "vitest"
import { parse } from "yaml"

import { jsonSchemaText } from "../../src/config/jsonSchema.ts"
import { AgentConfig } from "../AgentConfig.ts"

const schema = JSON.parse(jsonSchemaText(AgentConfig)) as { properties: Record<string, unknown> }
const validate = new Ajv({ allowUnionTypes: true, allErrors: true }).compile(schema)
const errorsIn = (text: string) => {
  validate({ cluster: "prod", ...(parse(text) as object) })
  return (validate.errors ?? []).map(({ instancePath, message }) => `${instancePath} ${message}`).join("\n")
}

it("accepts every configuration that the manual shows", () => {
  const docs = join(import.meta.dirname, "../../../../docs")
  const blocks = globSync("**/*.md", { cwd: docs })
    .flatMap((page) => Array.from(readFileSync(join(docs, page), "utf8").matchAll(/^```yaml\n(.*?)^```/gms)))
    .map(([, text]) => text)
    // Others are manifests, or values of the chart.
    .filter((text) => /^(cluster|backends?|membership|locality|rebalancer|election|api):/m.test(text))
    .filter((text) => [...text.matchAll(/^(\w+):/gm)].every(([, key]) => key in schema.properties))
  expect(blocks.length).toBeGreaterThan(5)
  expect(blocks.filter((text) => errorsIn(text) !== "").map((text) => [text, errorsIn(text)])).toEqual([])
})

it.each([
  "node: { id: 17, zone: 1.10, tags: { ssd: true, rack: 4 } }",
  "locality:\nbackend:\nmembership: { mode: }",
  "rebalancer: { memoryReserve: 0.1, backpressureCpu: 80% }",
  "membership: { seeds: ['a:1'], plaintext: true, peers: [{ id: n1 }] }",
  "backend: {}"
])("accepts %j, as the agent does", (text) => expect(errorsIn(text)).toBe(""))

it.each([
  ["cluster:", "/cluster must be"],
  ["locallity: {}", " must NOT have additional properties"],
  ["locality: { mode: akt }", "/locality/mode must be equal to one of"],
  ["locality: { interval: 5 }", "/locality/interval must be string"],
  ["locality: { interval: 5 sec }", "/locality/interval must match"],
  ["locality: { enabled: yes }", "/locality/enabled must be boolean"],
  ["backend: { url: 'http://a:1' }", "required property 'kind'"],
  ["backend: { kind: nats }", "required property 'url'"],
  ["backend: { kind: etcd, url: 'http://a:1', token: t }", "/backend must NOT have additional"],
  ["backends: [{ kind: etcd, url: 'http://a:1' }]", "required property 'name'"],
  ["membership: { mode: static, seeds: [] }", "/membership must NOT have additional"],
  ["membership: { peers: [{ address: 'a:1' }] }", "required property 'id'"]
])("refuses %j", (text, error) => expect(errorsIn(text)).toContain(error))

it("gives editors the meaning and the default of a key", () =>
  expect(schema.properties["locality"]).toMatchObject({
    properties: {
      mode: { default: "advise", description: expect.stringContaining("transfers leadership") as string }
    }
  }))
