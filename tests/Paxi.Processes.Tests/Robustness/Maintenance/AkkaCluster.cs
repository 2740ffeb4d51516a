namespace Paxi.Processes.Tests.Robustness;

/// <summary>Sends requests to the <see cref="StartupHook"/> in a replica's process.</summary>
internal static class AkkaCluster
{
    public static (string, string) HookVariable => ("DOTNET_STARTUP_HOOKS", typeof(StartupHook).Assembly.Location);

    /// <summary>Returns the members in the replica's view, sorted, as in <c>host2.test:4000 up, …</c>.</summary>
    public static Task<string> ListAsync(Sandbox sandbox, Replica replica) =>
        AskAsync(sandbox, replica.Process, StartupHook.List);

    /// <summary>Calls <c>Cluster.Down</c> for the member with this index, modulo the number of members.</summary>
    /// <returns>False if the replica is not in Akka.Cluster or has exited.</returns>
    public static async Task<bool> DownAsync(Sandbox sandbox, Replica replica, int member)
    {
        var answer = await AskAsync(sandbox, replica.Process, $"{StartupHook.Down} {member}");
        sandbox.Log($"Akka.Cluster at {replica.Name}: {answer}");
        return answer.StartsWith(StartupHook.Downed, StringComparison.Ordinal);
    }

    private static async Task<string> AskAsync(Sandbox sandbox, PaxiProcess process, string request)
    {
        const string Exited = "the process has exited";
        var tag = $"{Guid.NewGuid():N}";
        try
        {
            lock (process)
            {
                process.Input.WriteLine($"{tag} {request}");
            }
        }
        catch (IOException)
        {
            return Exited;
        }

        await sandbox.PollAsync(
            sandbox.Timeout, () => Task.FromResult(process.HasExited || Find() is not null ? null : "no answer"));
        return Find() ?? (process.HasExited ? Exited : "the hook does not answer");

        string? Find() => process.Output.Select(line => line.Split($"{StartupHook.Prefix}{tag} "))
            .LastOrDefault(parts => parts.Length == 2)?[1];
    }
}
