import { stat } from "node:fs/promises"

import { Effect } from "effect"

/** The bytes that a file takes on the disk, without its holes, and when it last changed. A missing file is empty. */
export const fileUse = (path: string) =>
  Effect.promise(() =>
    stat(path).then(
      ({ blocks, mtimeMs, size }) => ({ bytes: Math.min(size, 512 * blocks), size, changedAt: mtimeMs }),
      () => ({ bytes: 0, size: 0, changedAt: 0 })
    )
  )
