/** The routes of docs/reference/routes.md come from the OpenAPI document. */
import { expect, it } from "@effect/vitest"
import { OpenApi } from "effect/http-api"

import { neededRole } from "../../src/api/guard/core/access.ts"
import { ProfilesApi } from "../../src/api/profiles.ts"
import { JobsApi } from "../../src/features/jobs/api.ts"
import { DisksApi } from "../../src/features/processHost/api.ts"
import { GroupBackupApi, GroupListApi, ReplicasApi } from "../../src/features/replicas/api/routes.ts"
import { AgentApi } from "../../src/index.ts"
import { plain, referencePage, table, withGeneratedPart } from "./generatedPart.ts"

const page = referencePage("routes.md")

interface BodySchema {
  readonly $ref?: string
  readonly properties?: object
  readonly anyOf?: ReadonlyArray<BodySchema>
}

const { components, paths, tags } = OpenApi.fromApi(
  AgentApi.add(ReplicasApi, GroupListApi, GroupBackupApi, ProfilesApi, DisksApi, JobsApi)
)

const fieldsOf = ({ $ref, anyOf = [], properties = {} }: BodySchema = {}): Array<string> =>
  $ref === undefined
    ? [...Object.keys(properties), ...anyOf.flatMap(fieldsOf)]
    : fieldsOf(components.schemas[$ref.slice($ref.lastIndexOf("/") + 1)])

const rowOf = (route: string, method: string, operation: OpenApi.OpenAPISpecOperation) => {
  const query = operation.parameters.filter((one) => one.in === "query").map(({ name }) => `?${name}`)
  const body = fieldsOf(operation.requestBody?.content["application/json"]?.schema)
  return [
    `\`${method} ${route}\``,
    [...query, ...body].map((name) => `\`${name}\``).join(", "),
    neededRole({ method, route }) ?? "",
    plain(operation.summary ?? "")
  ]
}

const operations = Object.entries(paths).flatMap(([route, item]) =>
  (["get", "post", "put", "patch", "delete"] as const).flatMap((method) => {
    const operation = item[method]
    return operation ? [{ tag: operation.tags[0], row: rowOf(route, method.toUpperCase(), operation) }] : []
  })
)

it("the page of routes says what /openapi.json says", async () => {
  const paragraphs = [
    "## All routes",
    ...tags.flatMap(({ description = "", name }) => [
      `### ${name}`,
      description,
      table(
        ["request", "?query, body", "role", "what it does"],
        operations.filter(({ tag }) => tag === name).map(({ row }) => row)
      )
    ])
  ]
  await expect(withGeneratedPart(page, paragraphs)).toMatchFileSnapshot(page)
})
