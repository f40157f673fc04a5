/** What streams are compared with. */

/** The systems by the names that tables give them. Each process loads only its own. */
export const streamSystems = {
  "Coterie, sealed": () => import("./systems/coterie.ts"),
  "Coterie, entities": () => import("./systems/entities.ts"),
  "Effect Cluster": () => import("./systems/effectCluster.ts"),
  "direct WebSocket": () => import("./systems/webSocket.ts")
}

/** The name of a system. */
export type SystemName = keyof typeof streamSystems
