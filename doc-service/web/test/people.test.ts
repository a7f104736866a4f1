// Avatars, tested against the same cases as the Rust code.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Awareness } from 'y-protocols/awareness'
import cases from '../../../shared/document/src/users/avatars.tsv'
import { allUsers } from '../src/collaborators'
import { PALETTE } from '../src/generated/constants'
import { initials } from '../src/user'
import { rows } from './cases'

for (const [users, expected] of rows(cases)) {
  test(`avatars: ${users}`, () => {
    const states = users.split(', ').map(user => {
      const [name, color, id, device] = user.split('=')
      return { user: { name, color: PALETTE[Number(color)], id: id || undefined, device } }
    })
    const { self, peers } = allUsers({ clientID: 0, getStates: () => new Map(states.entries()) } as unknown as Awareness)
    const avatars = [self, ...peers.map(peer => peer.person)].map(user => `${initials(user)}=${PALETTE.indexOf(user.color)}`)
    assert.equal(avatars.join(', '), expected)
  })
}
