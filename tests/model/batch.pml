/* SPDX-License-Identifier: MIT */
/* A batch with members in two parts: lua/features/links/batch_home.lua. A member may
 * add another one to the other part, also after the batch is closed, and may die
 * between join_batch and queue_task. The callback goes on once, when no member is
 * left.
 *
 * Messages are bits of `mail`. They arrive in any order, and one arrives twice. */
#include "rules.pml"

#define ADDS     2
#define VERSIONS 5 /* of a part: each member comes and goes */

byte pending[2], version[2];            /* of the parts */
bool was_busy[2 * VERSIONS];            /* what a part says with each version */
bool joined[2], busy[2];                /* what the home knows */
byte known[2], answered[2], round;      /* round: 1 while one is under way */
bool closed, twice;
byte calls, adds, adding;               /* adding: 1 + the part of who does it */

byte asks[2];                           /* bit 1: of the round under way; 0: older */
byte mail[2 * VERSIONS];                /* the same, for each version */

inline tell(p, r) {
    was_busy[p * VERSIONS + version[p]] = pending[p] > 0;
    mail[p * VERSIONS + version[p]] = mail[p * VERSIONS + version[p]] | (1 << r)
}

inline move_members(p, n) {
    pending[p] = pending[p] + n;
    version[p]++;
    if
    :: pending[p] == 0 || pending[p] == n -> tell(p, 0)
    :: else
    fi
}

/* What belongs to the round is old now. */
inline cancel() {
    d_step {
        for (round : 0 .. 2 * VERSIONS - 1) {
            mail[round] = mail[round] > 0;
            asks[round % 2] = asks[round % 2] > 0;
            answered[round % 2] = 0
        }
        round = 0
    }
}

#define ANSWERS(p) (!joined[p] || round > 0 && answered[p] == round)

inline decide() {
    if
    :: closed && !calls && !busy[0] && !busy[1] ->
        if
        :: ANSWERS(0) && ANSWERS(1) || MUTANT(M_batch_ends_without_a_round) ->
            assert(pending[0] + pending[1] == 0);
            calls++
        :: else ->
            if
            :: round == 0 ->
                round = 1;
                asks[0] = asks[0] | (joined[0] << round);
                asks[1] = asks[1] | (joined[1] << round)
            :: else
            fi
        fi
    :: else
    fi
}

/* Takes a bit that is set. */
inline take(set) {
    if
    :: set & 1 -> r = 0
    :: set & 2 -> r = 1
    fi;
    if
    :: !twice && r == 0 -> twice = true
    :: set = set & ~(1 << r)
    fi
}

#define MAIL(n) !calls && mail[p * VERSIONS + n] -> v = n

proctype part(byte p)
{
    byte r, v, to;
end:
    do
    :: atomic { /* a member ends */
        pending[p] > (adding == p + 1) -> move_members(p, -1)
    }
    :: atomic { /* join_batch */
        pending[p] > 0 && !adding && adds < ADDS ->
        adds++;
        adding = p + 1;
        to = 1 - p;
        if
        :: !joined[to] -> joined[to] = true; cancel(); decide()
        :: else
        fi
    }
    :: atomic { adding == p + 1 -> move_members(to, 1); adding = 0; to = 0 }
    :: atomic { adding == p + 1 -> adding = 0; to = 0 } /* it dies before that */
    :: atomic { asks[p] && !calls -> take(asks[p]); tell(p, r); r = 0 }
    :: atomic { /* on_counted */
        if
        :: MAIL(0) :: MAIL(1) :: MAIL(2) :: MAIL(3) :: MAIL(4)
        fi;
        take(mail[p * VERSIONS + v]);
        if
        :: v > known[p] || r > 0 && r == round || MUTANT(M_batch_believes_old_news) ->
            answered[p] = r;
            if
            :: v != known[p] && !MUTANT(M_batch_round_goes_on) -> cancel()
            :: else
            fi;
            known[p] = v;
            busy[p] = was_busy[p * VERSIONS + v];
            decide()
        :: else
        fi;
        r = 0;
        v = 0
    }
    od
}

init {
    atomic {
        CHOOSE_MUTANT;
        joined[0] = true;
        move_members(0, 1);
        run part(0);
        run part(1)
    }
    atomic { closed = true; decide() }
    timeout -> assert(calls == 1) /* nothing can happen any more */
}
