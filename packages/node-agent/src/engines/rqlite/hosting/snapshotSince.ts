/**
 * Finds rqlite's recent snapshots. Each is a directory named TERM-INDEX-TIME, which ends in `.tmp` until the snapshot
 * is complete.
 */
import { readdir, stat } from "node:fs/promises"
import { join } from "node:path"

import { attempt } from "../../../runtime/engines/attempt.ts"

/** The releases of rqlite differ in the first letter. */
const stores = /^\w?snapshots$/

export const snapshotSince = (dataDirectory: string, millis: number) =>
  attempt(`read the snapshots in ${dataDirectory}`, async () => {
    for (const store of (await readdir(dataDirectory)).filter((name) => stores.test(name)))
      for (const name of await readdir(join(dataDirectory, store)))
        // The rename that completes a snapshot sets this time.
        if (/^\d+-\d+-\d+$/.test(name) && (await stat(join(dataDirectory, store, name))).ctimeMs >= millis) return name
    return undefined
  })
