/** Routes that show and change the keys. */
import { KeyChange, KeyId } from "@coterie/membership"
import { Schema, Struct } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { CarriesSecrets } from "../../api/apiOf.ts"
import { describe } from "../../api/parameters.ts"
import { MutationRefused, NotThere } from "../../api/problems.ts"
import { KeyChangeRefused, KeyringChangeReport, KeyringReport } from "./responses.ts"

const { install } = KeyChange.cases
/** A key to use or remove; `force` passes over dead members. */
const ChosenKey = Schema.Struct({ keyId: KeyId, force: Schema.optionalKey(Schema.Boolean) })
const keyRefusals = [MutationRefused, NotThere, KeyChangeRefused] as const

export const KeyringGroup = HttpApiGroup.make("keyring")
  .add(
    HttpApiEndpoint.get("keyring", "/v1/keyring", { success: KeyringReport, error: NotThere }).annotateMerge(
      describe("The ids of the keys that each member holds, and which key it encrypts with.")
    ),
    HttpApiEndpoint.post("installKey", "/v1/keyring/install", {
      payload: Schema.Struct(Struct.omit(install.fields, ["_tag"])),
      success: KeyringChangeReport,
      error: keyRefusals
    }).annotateMerge(describe("Install a key on every member, so that they can decrypt with it.")),
    HttpApiEndpoint.post("useKey", "/v1/keyring/use", {
      payload: ChosenKey,
      success: KeyringChangeReport,
      error: keyRefusals
    }).annotateMerge(
      describe(
        "Make every member encrypt with a key. Refused if a member lacks the key, or if a member is dead and force is not set."
      )
    ),
    HttpApiEndpoint.post("removeKey", "/v1/keyring/remove", {
      payload: ChosenKey,
      success: KeyringChangeReport,
      error: keyRefusals
    }).annotateMerge(
      describe(
        "Remove a key from every member. Refused if a member encrypts with the key, or if a member is dead and force is not set."
      )
    )
  )
  .annotate(CarriesSecrets, true)
  .annotateMerge(OpenApi.annotations({ description: "The keys of the members." }))
