/** Checks a copy of a member's `member/snap/db`, which is a bbolt database without a snapshot's checksum. */
import { createReadStream } from "node:fs"
import { stat } from "node:fs/promises"
import { buffer } from "node:stream/consumers"

import { Effect } from "effect"

import { attempt } from "../../../runtime/engines/attempt.ts"
import type { Founding } from "../../../runtime/engines/EngineHosting.ts"

/** Offsets in each of bbolt's two meta pages. */
const meta = { magic: 16, pageBytes: 24, pages: 56, end: 80 }

/** False for a snapshot, and for a file that lacks pages. */
export const isCopiedDatabase = (file: string): Effect.Effect<boolean, string> =>
  attempt("read the backup", async () => {
    const { size } = await stat(file)
    const head = await buffer(createReadStream(file, { end: 2 ** 17 }))
    if (size < meta.end || head.readUInt32LE(meta.magic) !== 0xed0c_daed) return false
    const pageBytes = head.readUInt32LE(meta.pageBytes)
    const fits = (page: number) =>
      page + meta.end <= head.length && Number(head.readBigUInt64LE(page + meta.pages)) * pageBytes <= size
    return size % pageBytes === 0 && fits(0) && fits(pageBytes)
  })

/** `snapshot status` walks all pages. Returns warnings. */
export const checkCopiedDatabase = Effect.fnUntraced(function* (founding: Founding, tool: string, file: string) {
  const status = yield* Effect.mapError(
    founding.run(tool, ["snapshot", "status", "--write-out=json", file]),
    (why) => `the database is damaged; copy member/snap/db of a stopped member, or give a snapshot (${why})`
  )
  // Other programs use bbolt too, and their files would restore as an empty group.
  if (status.includes('"revision":0,'))
    return yield* Effect.fail("the database holds no keys of etcd; give a snapshot, or a member's member/snap/db")
  return ["the file has no checksum, like a copy of member/snap/db; such a copy may lack the member's last writes"]
})
