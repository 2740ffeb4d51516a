namespace Paxi.TestKit.Simulation;

/// <summary>What a run needs to know about each of its sequential clients.</summary>
internal interface IRunClient
{
    /// <summary>Whether it has received its last reply, and no operation is left for it.</summary>
    bool IsDone { get; }

    /// <summary>The number of its operations with each outcome: done, failed, unknown.</summary>
    int[] Ends { get; }

    /// <summary>How many values of half a MiB and more it has written.</summary>
    int LargestValues { get; }
}
