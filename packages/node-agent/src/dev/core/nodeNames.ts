/** The names of the demo's nodes. A first letter stands for its node, as a key and in `--latency`. */

/** The last one is far from the others. */
export const nodeNames: ReadonlyArray<string> = ["alpha", "bravo", "charlie", "delta", "echo"]

/** The node with this name or this first letter. */
export const findNode = (text: string, nodes: ReadonlyArray<string>): string | undefined =>
  nodes.find((node) => node === text || node[0] === text)
