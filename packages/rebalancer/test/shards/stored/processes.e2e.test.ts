import { requireEngine } from "@coterie/tools-engines"
import { expect, it } from "vitest"

import { runStoredProcesses } from "../../support/storedProcesses.ts"

const { available } = requireEngine("postgres", "stored entities in processes")

it.skipIf(!available)("stored entities lose no update through kill -9", { timeout: 300_000 }, async () =>
  expect(await runStoredProcesses(["kill"])).toEqual([])
)
