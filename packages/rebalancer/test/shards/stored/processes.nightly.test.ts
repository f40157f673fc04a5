import { requireEngine } from "@coterie/tools-engines"
import { expect, it } from "vitest"

import { onSqlite, runStoredProcesses } from "../../support/storedProcesses.ts"

const { available } = requireEngine("postgres", "stored entities in processes")

it.skipIf(!available)(
  "stored entities stay linearizable through kill -9, SIGSTOP and a restart of the server",
  { timeout: 600_000 },
  async () =>
    expect(await runStoredProcesses(["pause", "kill", "restart the server", "pause", "pause", "kill"])).toEqual([])
)

it(
  "stored entities stay linearizable through kill -9, in the SQLite file of their leases",
  { timeout: 600_000 },
  async () => expect(await runStoredProcesses(["kill"], onSqlite)).toEqual([])
)
