// node/party/packing.ts in a browser, which has no synchronous deflate and so keeps its rows plain.
import type { Put } from '../../../../node/platform/storage/database.ts'

export const putPacked = (key: Uint8Array, row: Uint8Array): Put => ({ type: 'put', key, value: row })

export const unpack = (_key: Uint8Array, row: Uint8Array): Uint8Array => row
