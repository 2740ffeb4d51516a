// Three replicas change from one build of paxi to another, one after the other and on their data, while clients write
// all the time. Exit 0: every acknowledged write is there, and all replicas hold the same.
// Arguments: OLD_DLL NEW_DLL ALGORITHM[:listed|:RELEASE] SECONDS. Deployment.cs describes the layouts.
//
// Each key has one writer, which writes 1, 2, 3, … and goes on only when it knows how a write ended. After one whose
// outcome is unknown, which may take effect at any later time, it takes a fresh key. So what a key must hold is known
// exactly: the last acknowledged value, or the unknown one. RevisionCheck adds a watch and a lease, and OrderCheck
// adds transactions on shared keys.
using System.Runtime.InteropServices;
using Paxi.Upgrade;

if (args is not [var before, var after, var name, var time]
    || name.Split(':') is not [var algorithm, .. var layout] || layout.Length > 1
    || !int.TryParse(time, out var seconds) || seconds < 4)
{
    Console.Error.WriteLine("upgrade: write OLD_DLL NEW_DLL ALGORITHM[:listed|:RELEASE] SECONDS, at least 4 of them");
    return 2;
}

await using var replicas = new Replicas(new Deployment(algorithm, layout.FirstOrDefault()));
// Whoever ends this program early must find no replica left.
using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => replicas.KillAll());
using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => replicas.KillAll());
try
{
    var rollout = new Rollout(replicas, before, after, TimeSpan.FromSeconds(seconds));
    return await rollout.RunAsync() ? 0 : 1;
}
catch (Exception failure) when (failure is UpgradeException or TimeoutException)
{
    Console.WriteLine($"FAIL  {name}: {failure.Message}");
    return 1;
}
