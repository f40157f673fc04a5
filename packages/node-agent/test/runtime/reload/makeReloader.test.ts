import { writeFile } from "node:fs/promises"
import { join } from "node:path"

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Effect, Schema } from "effect"
import { expect, it } from "vitest"

import { AgentFailed, defineFeature, onReload, withDefault } from "../../../src/compose.ts"
import { makeReloader } from "../../../src/runtime/reload/makeReloader.ts"
import { Reloader } from "../../../src/runtime/reload/Reloader.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const key = withDefault(Schema.String, "old", "A key.")
const jobs = defineFeature({
  name: "jobs",
  config: { jobs: { target: key, folder: key } },
  reloadable: ["jobs.target"]
})

it("a custom feature that refuses or throws keeps every other feature from changing", () =>
  Effect.gen(function* () {
    const file = join(yield* temporaryFolder, "coterie.yaml")
    const write = (text: string) => Effect.promise(() => writeFile(file, `cluster: c\njobs: { ${text} }`))
    yield* write("")
    const { config, reloader } = yield* makeReloader([jobs], { file, environment: {} })
    type Config = typeof config & { jobs: { target: string } }
    const steps: Array<string> = []
    const note = (step: string) => Effect.sync(() => void steps.push(step))
    yield* Effect.all([
      onReload((next: Config) =>
        Effect.as(
          Effect.addFinalizer(() => note("released")),
          note(`applied ${next.jobs.target}`)
        )
      ),
      onReload(({ jobs: { target } }: Config) => {
        if (target === "broken") throw new Error("a bug")
        return target === "bad"
          ? Effect.fail(new AgentFailed({ key: "jobs.target", detail: "does not exist" }))
          : Effect.succeed(Effect.void)
      })
    ]).pipe(Effect.provideService(Reloader, reloader))

    for (const [text, reason, problem] of [
      ["target: bad", "invalid", "does not exist"],
      ["target: broken", "invalid", "a bug"],
      ["target: new, folder: new", "needsRestart", "jobs.folder cannot change"]
    ]) {
      yield* write(text)
      expect(yield* Effect.flip(reloader.reload)).toMatchObject({
        reason,
        problems: [expect.stringContaining(problem)]
      })
    }
    yield* write("target: new")
    expect((yield* reloader.reload).changes).toEqual([{ key: "jobs.target", from: "old", to: "new" }])
    expect(steps).toEqual(["released", "released", "applied new", "released"])
  }).pipe(Effect.provide(NodeFileSystem.layer), Effect.scoped, Effect.runPromise))
