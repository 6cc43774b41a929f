/* The systems that launcher runs and hivetop shows. SYSTEM(x) registers `system_x` of the folder systems/x.
 * The first is the default. Add new ones at the end: programs that use libhive see their positions.
 * The file that includes this list defines SYSTEM. */
SYSTEM(hive)
SYSTEM(etcd)
SYSTEM(replica)
