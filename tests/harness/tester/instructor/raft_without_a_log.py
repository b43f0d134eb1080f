"""A Raft as a student has it after part 2A: elections and heartbeats, with no log and nothing saved."""

import random
import threading
import time

from labrpc import rpc
from raft.messages import AppendEntriesArgs, AppendEntriesReply, RequestVoteArgs, RequestVoteReply

LAST_ENTRY = 0, 0
"""What the messages give as index and term of an entry."""


class Raft:
    service_name = "Raft"

    def __init__(self, peers, me, persister, apply_ch):
        self.peers = peers
        self.me = me
        self.mu = threading.Lock()
        self.killed = False
        self.current_term = 0
        self.voted_for = None
        self.votes = 0
        self.is_candidate = self.is_leader = False
        self.reset_timer()
        threading.Thread(target=self.ticker, daemon=True).start()

    def get_state(self):
        with self.mu:
            return self.current_term, self.is_leader

    def kill(self):
        self.killed = True

    @rpc
    def request_vote(self, args: RequestVoteArgs) -> RequestVoteReply:
        with self.mu:
            self.hear(args.term)
            is_granted = args.term == self.current_term and self.voted_for in (None, args.candidate_id)
            if is_granted:
                self.voted_for = args.candidate_id
                self.reset_timer()
            return RequestVoteReply(self.current_term, is_granted)

    @rpc
    def append_entries(self, args: AppendEntriesArgs) -> AppendEntriesReply:
        with self.mu:
            self.hear(args.term)
            if args.term < self.current_term:
                return AppendEntriesReply(self.current_term, False)
            self.is_candidate = False
            self.reset_timer()
            return AppendEntriesReply(self.current_term, True)

    def reset_timer(self):
        self.deadline = time.monotonic() + random.uniform(0.3, 0.6)

    def hear(self, term):
        if term > self.current_term:
            if self.is_leader:
                self.reset_timer()
            self.current_term, self.voted_for = term, None
            self.is_candidate = self.is_leader = False

    def ticker(self):
        while not self.killed:
            time.sleep(0.01)
            with self.mu:
                if time.monotonic() < self.deadline:
                    continue
                if self.is_leader:
                    self.deadline = time.monotonic() + 0.11
                    self.broadcast("append_entries", AppendEntriesArgs(self.current_term, self.me, *LAST_ENTRY, [], 0))
                else:
                    self.current_term += 1
                    self.voted_for, self.votes, self.is_candidate = self.me, 0, True
                    self.reset_timer()
                    self.count_vote()
                    self.broadcast("request_vote", RequestVoteArgs(self.current_term, self.me, *LAST_ENTRY))

    def count_vote(self):
        self.votes += 1
        if self.votes > len(self.peers) // 2:
            self.is_candidate, self.is_leader, self.deadline = False, True, 0

    def broadcast(self, method, args):
        for peer in range(len(self.peers)):
            if peer != self.me:
                threading.Thread(target=self.call, args=(peer, method, args), daemon=True).start()

    def call(self, peer, method, args):
        reply = self.peers[peer].call(f"Raft.{method}", args, timeout=0.1)
        if reply is None:
            return
        with self.mu:
            self.hear(reply.term)
            if method == "request_vote" and reply.vote_granted and self.is_candidate and args.term == self.current_term:
                self.count_vote()
