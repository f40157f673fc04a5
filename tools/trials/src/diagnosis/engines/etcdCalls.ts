/** Requests to etcd's JSON gateway. */
import { askWith, etcdClient } from "@coterie/tools-engines"

import type { Server } from "../Server.ts"
import { questionTo, urlOf } from "./askServer.ts"

const clientOf = (server: Server) => etcdClient(askWith(questionTo(server, false)))

/** Posts to a path of the gateway. */
export const call = <Reply>(server: Server, path: string, json?: object) =>
  clientOf(server).call<Reply>(urlOf(server), path, json)

/** The status of a member. */
export const statusOf = (server: Server) => clientOf(server).status(urlOf(server))

/** Writes a key. */
export const put = (via: Server, key: string, value: string) => clientOf(via).put(urlOf(via), key, value)

/** Its peer URL, without TLS. */
export const peerUrl = ({ host, peerPort }: Server) => `http://${host}:${peerPort}`
