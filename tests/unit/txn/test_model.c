/* Random transactions of one client against a model. */
#include "tests/common/txn_model.h"

TXN_TEST(random_transactions)
{
    txn_model_run(f, test_seed(7), 300, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("transactions of one client do what a map with undo does", random_transactions),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
