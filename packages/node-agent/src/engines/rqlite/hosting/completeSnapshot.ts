/**
 * rqlite stores a snapshot with the size 0, merges its WAL into the previous snapshot's database, and then corrects the
 * size. If it ends in between, its next start finishes the merge, but leaves the size. As a leader, it would then send
 * each new replica zero bytes. It reads the size anew for each transfer, so the host can correct it while rqlite runs.
 */
import { readdir, readFile, stat } from "node:fs/promises"
import { join } from "node:path"

import { replaceFile } from "@coterie/membership/internal/replaceFile"

import { attempt, ifMissing } from "../../../system/attempt.ts"

const noSize = /"Size":0\b/

/** False while a merge is under way. A snapshot is a directory TERM-INDEX-TIME, and the file TERM-INDEX-TIME.db. */
export const completeSnapshot = (dataDirectory: string) =>
  attempt(`complete the snapshot in ${dataDirectory}`, async () => {
    const store = join(dataDirectory, "rsnapshots")
    const names = await readdir(store).catch(ifMissing<Array<string>>([]))
    if (names.some((name) => name.endsWith(".db-wal"))) return false
    for (const id of names.filter((name) => names.includes(`${name}.db`))) {
      const file = join(store, id, "meta.json")
      const meta = await readFile(file, "utf8")
      if (!noSize.test(meta)) continue
      const { size } = await stat(join(store, `${id}.db`))
      await replaceFile(file, meta.replace(noSize, `"Size":${size}`))
    }
    return true
  })
