import { TestCluster } from "@coterie/node-agent/testing"
import { Effect } from "effect"
import { expect, test } from "vitest"

import { agent } from "../../../../examples/backups/agent.ts"

const config = { backups: { cron: "*/10 * * * * *" } }

test("a failed backup shows in the status until the target is fixed", { timeout: 120_000 }, () =>
  TestCluster.run({ agent, config }, function* (cluster) {
    const isFailing = Effect.map(cluster.status("c"), ({ findings = [] }) =>
      findings.some(({ code }) => code === "backups.failed")
    )
    yield* cluster.leader // of the nodes a, b and c
    expect(yield* cluster.command("b", "target ftp://gone")).toMatchObject({ exitCode: 0 })
    yield* cluster.until(isFailing)

    yield* cluster.crash("a")
    const { status } = yield* cluster.request("b", "PUT /v1/backups/target", { target: "s3://new" })
    expect(status).toBe(204)
    yield* cluster.until(Effect.map(isFailing, (holds) => !holds))
    const events = [...(yield* cluster.events("b")), ...(yield* cluster.events("c"))]
    expect(events).toContainEqual(expect.objectContaining({ reason: "backed up to s3://new" }))
  })
)
