/** `runShards` holds its lease as `node@address`, so that the others find it. `lead` holds it under the node's name alone. */
import { OptionInvalid } from "@coterie/membership/options"

/** The node and the address in the name of a holder; undefined for a holder that is not `runShards`. */
export const holderAddress = (
  holder: string
): { readonly node: string; readonly address: string } | undefined => {
  const [, node, address] = /^(.+)@((?:[\d.]+|\[[^\]]+\]):\d+)$/.exec(holder) ?? []
  return node === undefined || address === undefined ? undefined : { node, address }
}

/** The refusal of a name that the other of the two functions uses in the same store. */
export const nameTaken = (of: "lead" | "runShards", name: string, holder: string): OptionInvalid =>
  new OptionInvalid({
    of,
    option: "name",
    detail: `name ${JSON.stringify(name)} is in use in this store by ${of === "lead" ? "runShards" : "lead"}, at ${holder}; give one of the two another name`
  })
