/** The port of the option `ops`. Its code is loaded only where it is wanted. */
import { Effect, Layer } from "effect"

import type { ShardDirectory } from "../node/ShardDirectory.ts"
import type { ClusterPlace } from "./bootstrap.ts"

/** Answers until the scope closes, if there is a port. */
export const serveOps = ({ name, ops }: ClusterPlace): Layer.Layer<never, never, ShardDirectory> =>
  ops === undefined
    ? Layer.empty
    : Layer.unwrap(
        Effect.map(
          Effect.promise(() => import("./serveShards.ts")),
          ({ serveShards }) => serveShards(name, ops)
        )
      )
