/*
 * A Spin model of the claim protocol in once. Workers claim one operation, call the payment
 * provider and store the result under their fencing token. Leases can expire at any time, and all workers
 * but one can crash at any step.
 *
 * TestClaimProtocol_ModelCheck verifies:
 *   one_holder    No two workers get the same fencing token.
 *   last_fence    A write needs the latest token and an unexpired lease.
 *   charged_once  The provider charges once, because all workers send the same idempotency key.
 *   finished      The operation eventually completes.
 *
 * Each SQL statement is one atomic step. Worker clocks are omitted because correctness must not depend on them.
 */

#define WORKERS 3
#define MAXFENCE 5 /* maximum number of claims; bounds the state space */

/* The holder of the last token cannot crash, because the bound would prevent a takeover. */
#define CRASH alive > 1 && my_fence < MAXFENCE -> alive--; goto dead

mtype = { pending, running, done };

mtype state = pending;
byte fence = 0;       /* latest fencing token */
bool expired = false; /* the lease has expired on the database clock */
bool charged = false; /* the provider has processed the idempotency key */
byte effects = 0;     /* number of charges */
byte writes = 0;      /* number of accepted completions */
byte alive = WORKERS;

ltl finished { <> (state == done) }

/* holder[f] is 1 + the ID of the worker that got token f, or 0 if f is unused. */
byte holder[MAXFENCE + 1];

active [WORKERS] proctype Worker()
{
	byte my_fence = 0;

start:
	do
	:: atomic { state == done -> goto finish }
	:: atomic {
		/* INSERT … ON CONFLICT DO UPDATE … WHERE claimable RETURNING fence */
		(state == pending || (state == running && expired)) && fence < MAXFENCE ->
		fence++;
		my_fence = fence;
		assert(holder[my_fence] == 0); /* one_holder */
		holder[my_fence] = _pid + 1;
		state = running;
		expired = false;
	   };
	   break
	:: atomic { alive > 1 -> alive--; goto dead }
	od;

	/* Call the provider with the derived idempotency key, outside any transaction. */
	if
	:: atomic {
		if
		:: !charged -> charged = true; effects++
		:: else   -> skip /* replayed */
		fi;
		assert(effects == 1); /* charged_once */
	   }
	:: atomic { CRASH } /* before the call */
	fi;

	/* Finish: UPDATE … WHERE fence = my_fence AND running AND due_at > now */
	if
	:: atomic {
		if
		:: state == running && fence == my_fence && !expired ->
			assert(fence == my_fence && !expired && writes == 0); /* last_fence */
			assert(charged);
			writes++;
			state = done
		:: else -> my_fence = 0 /* ErrLeaseLost: nothing is written */
		fi
	   }
	:: atomic { CRASH } /* after the charge, before storing the result */
	fi;
	goto start;

dead:
	skip;
finish:
	skip;
}

/* Clock expires leases at arbitrary times. The last lease never expires: liveness assumes that some attempt
 * finishes in time. */
active proctype Clock()
{
end:
	do
	:: atomic { state == running && !expired && fence < MAXFENCE -> expired = true }
	:: atomic { state == running && !expired && fence == MAXFENCE && holder[fence] != 0 -> break }
	:: state == done -> break
	od
}

/* Sweeper requeues an operation whose lease has expired. Only the next claim increments the token. */
active proctype Sweeper()
{
end:
	do
	:: atomic { state == running && expired -> state = pending; expired = false }
	:: state == done -> break
	od
}
