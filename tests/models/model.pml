/* What all models share. The verifier takes two numbers from its environment, so that one compilation serves all runs:
 * BUG is the planted bug, and ONLY the single invariant to check. 0 means no bug, and all invariants. */
byte bug, only;

c_code {
    static int number_in(const char *name)
    {
        return getenv(name) != NULL ? atoi(getenv(name)) : 0;
    }
}

inline read_environment()
{
    c_code { now.bug = number_in("BUG"); now.only = number_in("ONLY"); }
}

#define HOLDS(invariant, condition) assert((only != 0 && only != invariant) || (condition))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
