namespace Paxi.Processes.Tests;

/// <summary>What <see cref="RecordedClients"/> need to know about a cluster.</summary>
internal interface IRestCluster
{
    int Count { get; }

    /// <summary>The current REST address of each replica.</summary>
    IReadOnlyList<Uri> Rest { get; }

    string Id(int index);

    /// <summary>Polls until the condition holds, and fails the test if that takes too long.</summary>
    Task UntilAsync(string what, Func<Task<bool>> isSo);
}
