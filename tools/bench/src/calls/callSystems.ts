/** What calls are compared with. */

const effectShards = () => import("./systems/effectShards.ts")

/** The systems by the names that tables give them. Each process loads only its own. */
export const callSystems = {
  "Coterie, sealed": () => import("./systems/coterie.ts"),
  "Coterie, `ShardKind` without schemas": async () => ({ system: (await effectShards()).kindWithoutSchemas }),
  "Coterie, `ShardKind` with schemas": async () => ({ system: (await effectShards()).kindWithSchemas }),
  "Coterie, `ShardKind` with schemas and traces": async () => ({ system: (await effectShards()).kindWithTraces }),
  "Coterie, `ShardKind` with entities": async () => ({ system: (await effectShards()).entities }),
  "`node:http` with keep-alive": () => import("./systems/http.ts"),
  "`node:http` with TLS": () => import("./systems/http.ts"),
  "`effect/rpc` over a socket": () => import("./systems/effectRpc.ts"),
  "`effect/rpc` with TLS": () => import("./systems/effectRpc.ts"),
  "`effect/rpc` with TLS and traces": async () => ({ system: (await import("./systems/effectRpc.ts")).withTraces }),
  "Effect Cluster": () => import("./systems/effectCluster.ts"),
  "bare socket": () => import("./systems/socket.ts"),
  "bare socket with TLS": () => import("./systems/socket.ts")
}

/** The name of a system. */
export type SystemName = keyof typeof callSystems
