import fs from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"

import { afterEach, assert, it, vi } from "vitest"

import { readDisk } from "../../../src/features/processHost/measure.ts"

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

it.each([
  ["frsize, which is less than bsize on virtiofs", { bsize: 1_048_576, frsize: 4096 }],
  ["bsize on Node 26.0, which has no frsize", { bsize: 4096 }]
])("counts a disk's blocks in %s", async (_, sizes) => {
  vi.spyOn(fs, "statfs").mockResolvedValue({ blocks: 100, bfree: 30, bavail: 25, files: 0, ffree: 0, ...sizes })
  syncBuiltinESMExports()
  assert.deepStrictEqual(await readDisk("/data"), { totalBytes: 95 * 4096, freeBytes: 25 * 4096 })
})
