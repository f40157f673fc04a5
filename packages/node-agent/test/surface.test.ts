/** What users and their scripts see of the agent. A change shows in the diff of testdata/surface; `-u` rewrites it. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { OpenApi } from "effect/http-api"

import { helpText } from "../src/commandLine/help/helpPage.ts"
import { AgentApi } from "../src/index.ts"
import { coterie } from "../src/main.ts"
import { withAgent } from "./api/withAgent.ts"
import { pathsOf } from "./cli/help/pathsOf.ts"
import { runCommand } from "./cli/localityFleet.ts"

const golden = (name: string) => `./testdata/surface/${name}`

/** One line for each route and each schema, sorted. */
const linesOf = (document: unknown): string => {
  const { components, paths, tags, ...head } = document as OpenApi.OpenAPISpec
  const entries = [
    ["head", { ...head, securitySchemes: components.securitySchemes }],
    ...tags.map((tag) => ["tag", tag]),
    ...Object.entries(components.schemas),
    ...Object.entries(paths).flatMap(([path, operations]) =>
      Object.entries(operations).map(([method, operation]) => [`${path} ${method}`, operation])
    )
  ]
  const lines = entries.map((entry) => JSON.stringify(entry))
  return `${lines.toSorted().join("\n")}\n`
}

it("serves the same /openapi.json as before, which is that of AgentApi", async () => {
  const served = withAgent((send) => send("/openapi.json"))
  const { body } = await Effect.runPromise(Effect.scoped(served))
  await expect(linesOf(body)).toMatchFileSnapshot(golden("openapi.txt"))
  expect(linesOf(OpenApi.fromApi(AgentApi))).toBe(linesOf(body))
})

it("has the same --help for every command as before", async () => {
  const pages = pathsOf(coterie).map((path) => helpText(coterie, path))
  await expect(`${pages.join("\n----\n")}\n`).toMatchFileSnapshot(golden("help.txt"))
})

it("shows the same keys and defaults in config show as before", async () => {
  const file = `${import.meta.dirname}/testdata/surface/coterie.yaml`
  const { out } = await Effect.runPromise(runCommand(["config", "show", "-c", file]))
  await expect(`${out.replaceAll(file, "coterie.yaml")}\n`).toMatchFileSnapshot(golden("config.txt"))
})
