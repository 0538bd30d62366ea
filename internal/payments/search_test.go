package payments_test

import ()
