"""Where the background process begins: makes the imports quick, then serves (`kubesim.service.serve`)."""

import gc
import sys

if __name__ == "__main__":
    gc.disable()  # As in the command line: nothing that imports make is garbage. `sim.run` turns it on again.
    from kubesim.service.serve import main

    code = main(sys.argv[1:])
    gc.freeze()  # Else `kubesim stop` waits until Python has taken the cluster apart.
    sys.exit(code)
