/** The address, login and TLS that the variables of an engine's own tool give. */
import type { EngineVariables } from "../../../engines/EngineAddress.ts"

type Key = keyof EngineVariables

/** The variables that are set, by the key that each stands for. */
export type SetVariables = Partial<Record<Key, { readonly name: string; readonly value: string }>>

/** Takes the first variable of each key that is not empty. A user name may hold the password too, after a colon. */
export const setVariables = (
  variables: EngineVariables,
  environment: Readonly<Record<string, string | undefined>>
): SetVariables => {
  const found: SetVariables = Object.fromEntries(
    Object.entries(variables).flatMap(([key, names]: [string, ReadonlyArray<string>]) =>
      names
        .flatMap((name) =>
          (environment[name] ?? "") === "" ? [] : [[key, { name, value: environment[name] ?? "" }] as const]
        )
        .slice(0, 1)
    )
  )
  const { name = "", value = "" } = found.username ?? {}
  const colon = value.indexOf(":")
  return colon < 0 || found.password !== undefined
    ? found
    : {
        ...found,
        username: { name, value: value.slice(0, colon) },
        password: { name, value: value.slice(colon + 1) }
      }
}
